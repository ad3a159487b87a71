/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An input as a set of files in memory. Each begins with a form feed and a line with its name. The linker sends open(), fopen() and
 * access() here, which use only the last component of a path, so no input can name a file of the host.
 */
#ifndef TESTS_FUZZ_FILES_H
#define TESTS_FUZZ_FILES_H

#include "tests/fuzz/fuzz.h"

/* Replaces all files. */
void files_load(const uint8_t *data, size_t size);

/* What the input has for that file, up to a NUL; "" if nothing. It lasts until the next load. */
char *files_text(const char *name);

#endif
