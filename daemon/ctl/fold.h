/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Explanations, folded for people. Programs that read a pipe get each on one line. */
#ifndef DAEMON_CTL_FOLD_H
#define DAEMON_CTL_FOLD_H

#include <stddef.h>
#include <stdio.h>

/* The width of COLUMNS, or else of the terminal, but at most 120. Returns 0 if there is neither. */
size_t fold_width(FILE *out);

/*
 * Print the text as a line, or as several if the width is not 0; those that follow are indented further. From "Next:" on, it is
 * folded only after punctuation, so that a command can be copied whole.
 */
void fold_print(FILE *out, size_t width, int indent, const char *text);

#endif
