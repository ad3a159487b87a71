/* SPDX-License-Identifier: GPL-2.0-or-later */
#ifndef COMMON_SIZE_TEXT_H
#define COMMON_SIZE_TEXT_H

/* "1.5 GiB", rounded down to one decimal. */
#define SIZE_TEXT_BYTES 24
const char *size_text(unsigned long long bytes, char ret_text[SIZE_TEXT_BYTES]);

#endif
