/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Display of text that others choose, such as the UUID of a log or the name of a device. */
#ifndef COMMON_PRINTABLE_H
#define COMMON_PRINTABLE_H

#include <stddef.h>

/* Room for the printable form of any string that fits into `bytes`, both with their NUL. */
#define PRINTABLE_BYTES(bytes) (4 * (bytes))

/*
 * Copy `text`, replacing each byte of a control character or of invalid UTF-8 with \xNN. The result is valid UTF-8
 * on one line, and a second conversion does not change it. If it does not fit, it ends after a whole character.
 * Returns `ret_text`.
 */
const char *printable(const char *text, char *ret_text, size_t size_bytes);

#endif
