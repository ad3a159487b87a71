/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "contrib/notify/delivery.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <syslog.h>
#include <unistd.h>

#include "contrib/notify/program.h"
#include "daemon/port/system/defaults_file.h"

#define SENDMAIL      "/usr/sbin/sendmail"
#define ADDRESSES_MAX 32
#define SUBJECT_WIDTH 110
#define LINE_BYTES    900 /* mailers refuse lines of 1000 */

static bool is_program(const char *path)
{
	struct stat status;

	return *path == '/' && stat(path, &status) == 0 && S_ISREG(status.st_mode) && access(path, X_OK) == 0;
}

static bool is_address_list(const char *text)
{
	unsigned count = 0;

	for (const char *at = text; *at != '\0'; at++) {
		bool is_first = strchr(", ", *at) == NULL && (at == text || strchr(", ", at[-1]) != NULL);

		if (*at < ' ' || *at > '~' || strchr("<>()\"#$;|", *at) != NULL || (is_first && *at == '-'))
			return false;
		count += is_first;
	}
	return count > 0 && count <= ADDRESSES_MAX && strlen(text) < LINE_BYTES;
}

const char *channel_name(const struct channel *channel)
{
	if (*channel->hook != '\0')
		return channel->hook;
	return *channel->address != '\0' ? channel->address : "root";
}

struct channel channel_open(void)
{
	struct channel channel = {
	    .address = defaults_file_get(DEFAULTS_FILE, "MIRRORLOGD_MAILTO"),
	    .hook = defaults_file_get(DEFAULTS_FILE, "MIRRORLOGD_NOTIFY_HOOK"),
	};

	if (*channel.hook != '\0') {
		if (is_program(channel.hook))
			return channel;
		channel.obstacle = "MIRRORLOGD_NOTIFY_HOOK is not an executable file";
		channel.fix = "set it to a full path without arguments in " DEFAULTS_FILE;
	} else if (!is_address_list(channel_name(&channel))) {
		channel.obstacle = "MIRRORLOGD_MAILTO is not a list of mail addresses";
		channel.fix = "write MIRRORLOGD_MAILTO=root,ops@example.org in " DEFAULTS_FILE;
	} else if (!is_program(SENDMAIL)) {
		channel.obstacle = "no mailer is installed (" SENDMAIL ")";
		channel.fix = "install one, or set MIRRORLOGD_NOTIFY_HOOK in " DEFAULTS_FILE;
	}
	return channel;
}

void channel_close(struct channel *channel)
{
	free(channel->address);
	free(channel->hook);
}

/* A header must be ASCII, and in it "=?" would begin an encoded word. */
static void print_subject(FILE *out, const char *subject)
{
	fputs("Subject: ", out);
	for (const char *at = subject; *at != '\0' && at < subject + SUBJECT_WIDTH; at++)
		fputc(*at < ' ' || *at > '~' || strncmp(at, "=?", 2) == 0 ? '_' : *at, out);
	fputs(strlen(subject) > SUBJECT_WIDTH ? "...\n" : "\n", out);
}

static void print_body(FILE *out, const char *body)
{
	size_t column = 0;

	for (const char *at = body; *at != '\0'; at++) {
		if (column >= LINE_BYTES && (*at & 0xc0) != 0x80) {
			fputs("\n    ", out);
			column = 0;
		}
		fputc(*at, out);
		column = *at == '\n' ? 0 : column + 1;
	}
}

static int run_with_input(const char *const argv[], FILE *input)
{
	return fflush(input) != 0 || fseek(input, 0, SEEK_SET) != 0
		   ? -errno
		   : program_run(argv, fileno(input), -1, NULL);
}

static int send_mail(FILE *input, const char *addresses, const char *subject, const char *body)
{
	const char *argv[ADDRESSES_MAX + 3] = {SENDMAIL, "-i"};
	char list[LINE_BYTES], *rest = NULL;
	size_t count = 2;

	(void)snprintf(list, sizeof(list), "%s", addresses);
	for (char *word = strtok_r(list, ", ", &rest); word != NULL; word = strtok_r(NULL, ", ", &rest)) {
		fprintf(input, "%s%s", count == 2 ? "To: " : ", ", word);
		argv[count++] = word;
	}
	fputc('\n', input);
	print_subject(input, subject);
	fputs("Auto-Submitted: auto-generated\n"
	      "MIME-Version: 1.0\n"
	      "Content-Type: text/plain; charset=UTF-8\n"
	      "Content-Transfer-Encoding: 8bit\n\n",
	      input);
	print_body(input, body);
	return run_with_input(argv, input);
}

/* The message is kept in memory, because /tmp may be full or on the mirror. Returns what program_run() does. */
static int deliver(const struct channel *channel, enum health health, const char *subject, const char *body)
{
	const char *const argv[] = {channel->hook, health_word(health), subject, NULL};
	FILE *input = fdopen(memfd_create("message", MFD_CLOEXEC), "w");
	int status;

	if (input == NULL)
		return -errno;
	if (*channel->hook == '\0') {
		status = send_mail(input, channel_name(channel), subject, body);
	} else {
		fputs(body, input);
		status = run_with_input(argv, input);
	}
	(void)fclose(input);
	return status;
}

bool channel_send(const struct channel *channel, enum health health, const char *summary, const char *body)
{
	const char *program = *channel->hook != '\0' ? channel->hook : SENDMAIL;
	struct utsname host = {0};
	char subject[1024];
	int status;

	(void)uname(&host);
	(void)snprintf(subject, sizeof(subject), "mirrorlogd on %s: %s: %s", host.nodename,
		       health_word(health), summary);
	if (channel->obstacle != NULL) {
		syslog(LOG_ERR, "%s. Next: %s. Not sent: %s", channel->obstacle, channel->fix, subject);
		return false;
	}
	status = deliver(channel, health, subject, body);
	if (status < 0)
		syslog(LOG_ERR, "%s: %s. Not sent: %s", program,
		       status == -ETIME ? "timed out" : strerror(-status), subject);
	else if (status > 0)
		syslog(LOG_ERR, "%s has failed with status %d. Not sent: %s", program, status, subject);
	else
		syslog(LOG_NOTICE, "sent to %s: %s", channel_name(channel), subject);
	return status == 0;
}
