/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Small files of the run directory, sysfs and procfs, each read or written with one system call. The last
 * component of a path must not be a symbolic link. Nothing is synced; state_file.h does that. Any thread.
 */
#ifndef DAEMON_PORT_SYSTEM_FILE_H
#define DAEMON_PORT_SYSTEM_FILE_H

#include <sys/types.h>

/* Read the beginning of the file. Returns the number of bytes, or a negative errno. */
ssize_t file_read(const char *path, void *ret_bytes, size_t size);

/*
 * Read a file with one value, without the final newline. Others stay, because the name of a device may have
 * them. Returns false if the text is empty, as it is after an error.
 */
bool file_read_line(const char *path, char *ret_text, size_t size);

/* Write at the beginning of the file. `flags` may have O_CREAT and O_TRUNC. Returns 0 or a negative errno. */
int file_write(const char *path, int flags, const void *bytes, size_t size);

/* Like file_write(), for a short text. */
int file_print(const char *path, int flags, const char *format, ...) __attribute__((format(printf, 3, 4)));

#endif
