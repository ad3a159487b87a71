/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What both programs add to getopt_long(3). */
#ifndef COMMON_OPTION_WORDS_H
#define COMMON_OPTION_WORDS_H

#include <getopt.h>
#include <stddef.h>

#define QUANTITY_BYTES 64

/*
 * The shell splits an unquoted "8.5 MiB" or "7 h 12 min". If some of the `count` following words make a size, rate or duration of
 * `*value`, point that to the whole text in `storage`. Returns the number of words used.
 */
int quantity_join(const char **value, char *const following[], int count, char storage[QUANTITY_BYTES]);

/* Why getopt_long() has refused an option. `culprit` is its optopt, and `word` is argv[optind - 1]. */
void option_explain_refusal(const struct option *known, int culprit, const char *word, char *ret_text,
			    size_t size);

#endif
