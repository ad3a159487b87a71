/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Text from users and disks inside a command that an administrator may paste. */
#ifndef COMMON_SHELL_WORD_H
#define COMMON_SHELL_WORD_H

#define SHELL_WORD_BYTES 1056

struct shell_word {
	char text[SHELL_WORD_BYTES];
};

/*
 * The text as one word of a shell, quoted only if necessary. If it is empty, too long or not printable, the word is `placeholder`,
 * because a damaged path could name another file. Use it in place: printf("rm %s", shell_word(path, "FILE").text).
 */
struct shell_word shell_word(const char *text, const char *placeholder);

#endif
