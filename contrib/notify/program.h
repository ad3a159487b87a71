/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs other programs, without a shell and with a time limit. */
#ifndef CONTRIB_NOTIFY_PROGRAM_H
#define CONTRIB_NOTIFY_PROGRAM_H

#define PROGRAM_LIMIT_S 120

/*
 * `input` and `output` are descriptors, or -1 to inherit ours. Unless `meanwhile_fn` is NULL, it is called every
 * 20 seconds while the program runs. Returns the exit status, 128 plus a signal, or a negative errno.
 */
int program_run(const char *const argv[], int input, int output, void (*meanwhile_fn)(void));

#endif
