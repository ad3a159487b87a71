/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Usage: play TRANSCRIPT [--print]. Runs the commands of the transcript, and fails at the first line that differs from it. --print
 * prints the present transcript instead. TEST_FILTER selects sections by their names.
 */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <inttypes.h>
#include <malloc.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/memory.h"
#include "daemon/ctl/disks/disk.h"
#include "daemon/ctl/input/command_line.h"
#include "daemon/port/system/tool_lock.h"
#include "protocol/disk/signature.h"
#include "tests/offline/offline.h"

enum {
	TEXT_BYTES = 16384,
	FILES_MAX = 24,
	WORDS = 80,
	SEEN_MAX = 400,
	SHORT_BYTES = 20,
	LINE_BYTES = 160,
	UUIDS = 24,
	DESCRIPTORS = 32
};

static FILE *script, *report;
static bool prints;
static char *seen[SEEN_MAX], event[TEXT_BYTES];
static unsigned event_calls; /* how many calls get it */
static size_t seen_count;

[[gnu::format(printf, 2, 3)]] static void append(char *text, const char *format, ...)
{
	va_list values;

	va_start(values, format);
	(void)vsnprintf(text + strlen(text), TEXT_BYTES - strlen(text), format, values);
	va_end(values);
}

static void replace(char *text, const char *from, const char *to)
{
	size_t old_size = strlen(from), size = strlen(to);

	for (char *at = text; (at = strstr(at, from)) != nullptr; at += size < old_size ? 0 : size) {
		memmove(at + size, at + old_size, strlen(at + old_size) + 1);
		memcpy(at, to, size); /* NOLINT(bugprone-not-null-terminated-result) */
	}
}

/* --- the files --- */

struct snapshot {
	struct host host;
	struct file {
		char path[64];
		off_t size;
		size_t count;
		struct block {
			off_t at;
			uint8_t bytes[BLOCK_BYTES];
		} *blocks; /* those that are not zero */
	} files[FILES_MAX + 1];
};

static glob_t list_files(void)
{
	glob_t found = {};

	(void)glob("{d/,d/.[A-Z],run/}*", GLOB_BRACE, nullptr, &found);
	return found;
}

static struct snapshot take_snapshot(void)
{
	struct snapshot snapshot = {.host = host};
	glob_t found = list_files();

	for (size_t i = 0; i < found.gl_pathc; i++) {
		int fd = open(found.gl_pathv[i], O_RDONLY | O_CLOEXEC);
		struct file *file = &snapshot.files[i];
		struct stat status = {};

		(void)fstat(fd, &status);
		*file = (struct file){.size = status.st_size,
				      .blocks = memory_new(((size_t)status.st_blocks / 8 + 1) *
							   sizeof(struct block))};
		(void)snprintf(file->path, sizeof(file->path), "%s", found.gl_pathv[i]);
		for (off_t at = 0; (at = lseek(fd, at, SEEK_DATA)) >= 0; at += BLOCK_BYTES) {
			struct block *block = &file->blocks[file->count];

			block->at = at;
			file->count += pread(fd, block->bytes, BLOCK_BYTES, at) > 0 &&
				       !disk_bytes_are_zero(block->bytes, BLOCK_BYTES);
		}
		close(fd);
	}
	globfree(&found);
	return snapshot;
}

static void free_snapshot(struct snapshot *snapshot)
{
	for (struct file *file = snapshot->files; file->blocks != nullptr; file++)
		free(file->blocks);
}

static void restore(const struct snapshot *snapshot)
{
	glob_t found = list_files();

	for (size_t i = 0; i < found.gl_pathc; i++)
		(void)unlink(found.gl_pathv[i]);
	globfree(&found);
	for (const struct file *file = snapshot->files; file->blocks != nullptr; file++) {
		int fd = open(file->path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

		for (size_t i = 0; i < file->count; i++)
			(void)!pwrite(fd, file->blocks[i].bytes, BLOCK_BYTES, file->blocks[i].at);
		(void)!ftruncate(fd, file->size);
		close(fd);
	}
	host = snapshot->host;
}

/* Lists the sectors that are not zero. */
static void describe(const struct file *file, char *text)
{
	uint64_t data_end = 0, shift = 0;

	append(text, "%s has", file->path);
	for (size_t i = 0; i < file->count * (BLOCK_BYTES / SECTOR_BYTES); i++) {
		const uint8_t *sector = file->blocks[i / 8].bytes + i % 8 * SECTOR_BYTES;
		uint64_t at = (uint64_t)file->blocks[i / 8].at + i % 8 * SECTOR_BYTES,
			 origin = bytes_get_u64(sector + 8);

		if (bytes_get_u64(sector) == UINT64_MAX && origin != UINT64_MAX) {
			if (at == data_end && at - origin == shift && at != 0)
				*strrchr(text, '-') = '\0';
			else
				append(text, " data@%" PRIu64 "K:%" PRIu64, at >> 10, origin >> 10);
			append(text, "-%" PRIu64, (origin >> 10) + 64);
			data_end = at + (64 << 10);
			shift = at - origin;
		} else if (!disk_bytes_are_zero(sector, SECTOR_BYTES)) {
			data_end = 0;
			append(text, " %.4s@%" PRIu64,
			       signature_is_sector(sector) && sector[0] != 0 ? "sign"
			       : sector_is_own(sector) ? (const char *)sector + strlen("mirrorlogd ")
						       : "?",
			       at / SECTOR_BYTES);
		}
	}
	append(text, "%s\n", file->count == 0 ? " zeroes" : "");
	replace(text, "labe@0 extn@1 labe@8 extn@9", "labels");
}

static void describe_changes(const struct snapshot *before, char *text)
{
	struct snapshot after = take_snapshot();

	for (const struct file *file = after.files; file->path[0] == 'd'; file++)
		for (const struct file *old = before->files; old->path[0] == 'd'; old++)
			if (strcmp(old->path, file->path) == 0 &&
			    (old->count != file->count ||
			     memcmp(old->blocks, file->blocks, file->count * sizeof(struct block)) != 0))
				describe(file, text);
	free_snapshot(&after);
}

/* --- the transcript --- */

static void convert_uuids(char *text, bool shortens)
{
	for (unsigned number = UUIDS; number > 0 && strstr(text, shortens ? "-4000-" : "U") != nullptr;
	     number--) {
		const struct uuid uuid = numbered_uuid(number);
		char full[UUID_TEXT_BYTES], brief[16];

		uuid_format(&uuid, full);
		(void)snprintf(brief, sizeof(brief), "U%u", number);
		replace(text, shortens ? full : brief, shortens ? brief : full);
	}
}

[[noreturn]] static void give_up(const char *problem, const char *text)
{
	(void)fprintf(report, "%s:\n%s\n", problem, text);
	exit(1);
}

static void emit(const char *line)
{
	char expected[TEXT_BYTES] = "";

	if (prints)
		(void)fputs(line, report);
	else if (fgets(expected, sizeof(expected), script) == nullptr || strcmp(expected, line) != 0) {
		append(expected, "The result is:\n%s", line);
		give_up("The transcript has", expected);
	}
}

/* Returns the length of a prefix that tells the line from all others of the section, or 0 if the line is new. */
static size_t recall(const char *line)
{
	size_t length = SHORT_BYTES;
	bool is_known = false;

	for (size_t i = 0; i < seen_count; i++) {
		is_known |= strcmp(seen[i], line) == 0;
		while (strcmp(seen[i], line) != 0 && strncmp(seen[i], line, length) == 0)
			length++;
	}
	if (!is_known)
		seen[seen_count++] = strdup(line);
	return is_known ? length : 0;
}

static void emit_output(char *text)
{
	char joined[TEXT_BYTES] = "";

	for (char *line; (line = strsep(&text, "\n")) != nullptr && text != nullptr;) {
		size_t known = *line == '[' ? 0 : recall(line), length = known != 0 ? known : strlen(line);

		append(joined, "%s%.*s%s", *joined == '\0' ? "\t" : " | ", (int)length, line,
		       length < strlen(line) ? "..." : "");
		if (strlen(joined) > LINE_BYTES || *text == '\0') {
			append(joined, "\n");
			replace(joined, " \n", "\n");
			emit(joined);
			*joined = '\0';
		}
	}
}

/* --- commands --- */

static unsigned count_descriptors(void)
{
	unsigned count = 0;

	for (unsigned fd = 0; fd < DESCRIPTORS; fd++)
		count += fcntl((int)fd, F_GETFD) >= 0;
	return count;
}

static size_t count_heap_bytes(void)
{
	const struct mallinfo2 heap = mallinfo2();

	return heap.uordblks + heap.hblkhd;
}

static int run_command(char *words[], int count, char *text)
{
	struct arguments arguments = {.run_dir = "run", .disks_dir = "d", .timeout_s = -1};
	unsigned descriptors = count_descriptors();
	size_t heap_bytes = count_heap_bytes();
	const struct command *command;
	char *argv[WORDS] = {program_invocation_short_name};
	enum exit_status status;

	memcpy(argv + 1, words, (size_t)count * sizeof(*words));
	*text = '\0';
	stdout = stderr = fmemopen(text, TEXT_BYTES, "w");
	optind = 0;
	status = command_line_read(count + 1, argv, &arguments, &command);
	counts_calls = true;
	if (status == STATUS_GOOD)
		status = (arguments.adopted != nullptr ? command_adopt : command->run_fn)(&arguments);
	counts_calls = false;
	(void)fclose(stdout);
	stdout = stderr = report;
	tool_lock_drop();
	/* The libraries cache some memory, so only large buffers show. */
	if (count_descriptors() != descriptors || count_heap_bytes() >= heap_bytes + (64 << 10))
		give_up("A descriptor or a buffer has leaked", text);
	convert_uuids(text, true);
	replace(text, "mirrorlogctl: ", "! ");
	replace(text, "  ", " ");
	if (*text == '{') {
		replace(text, "\n ", "");
		replace(text, "\n}", "}");
		replace(text, "\"", "");
	}
	return (int)status;
}

static void perform(char *steps);

static bool interfere(void)
{
	char steps[TEXT_BYTES] = "";

	append(steps, "%s", event);
	replace(steps, " , ", " ; ");
	counts_calls = false;
	if (strcmp(event, "fail") != 0)
		perform(steps);
	counts_calls = true;
	return strcmp(event, "fail") == 0;
}

/* Lines that differ only in their disks and numbers count as one. */
static void add_new_lines(char *known, char *text, char *news)
{
	for (char *line; (line = strsep(&text, "\n")) != nullptr;) {
		char key[TEXT_BYTES] = "\n";

		for (size_t i = 0, length = 1; line[i] != '\0'; i++)
			if (!isdigit(line[i]) && (i == 0 || line[i - 1] != '/'))
				key[length++] = line[i];
		append(key, "\n");
		if (strstr(known, key) == nullptr && strstr(line, strerror(ENOLINK)) == nullptr &&
		    strstr(line, strerror(ENOTTY)) == nullptr) {
			append(known, "%s", key);
			append(news, "%s\n", line);
		}
	}
}

/* Repeats the command with the event at each of its calls in turn. */
static void sweep(char *words[], int count, const struct snapshot *before, const char *usual,
		  int usual_status)
{
	char marks[TEXT_BYTES] = "[each call: ", known[TEXT_BYTES] = "\n\n", news[TEXT_BYTES] = "",
	     text[TEXT_BYTES] = "";
	struct snapshot after = take_snapshot();
	unsigned named = 0;

	append(text, "%s", usual);
	add_new_lines(known, text, news);
	*news = '\0';
	for (unsigned call = 1, calls = MIN(run.calls, event_calls); call <= calls; call++) {
		int status;

		restore(before);
		run = (struct run){.counts_only_reads = run.counts_only_reads,
				   .hooked = call,
				   .hook_fn = interfere};
		status = run_command(words, count, text);
		if (status == 0 || usual_status != 0)
			describe_changes(before, text);
		if (status != 0 && strstr(text, "! ") == nullptr)
			give_up("A command has failed without a complaint", text);
		append(marks, "%c",
		       status == usual_status && strcmp(text, usual) == 0 ? '.'
		       : status == 0					  ? '+'
		       : run.counts_only_reads ? 'x'
					       : '0' + (int)MIN(run.calls - call, 9));
		named += strstr(text, strerror(ENOLINK)) != nullptr;
		add_new_lines(known, text, news);
	}
	append(marks, " (%u)]\n%s", named, news);
	emit_output(marks);
	restore(&after);
	free_snapshot(&after);
	*event = '\0';
}

static void show_command(char *words[], int count)
{
	struct snapshot before = take_snapshot();
	char text[TEXT_BYTES], shown[TEXT_BYTES] = "";
	int status = run_command(words, count, text);

	describe_changes(&before, text);
	append(shown, "[%d", status);
	for (const struct effect *effect = run.effects; effect < run.effects + run.effect_count; effect++)
		append(shown, " %s*%u", effect->name, effect->count);
	if (run.waited_ms != 0)
		append(shown, " %" PRId64 "ms", run.waited_ms);
	append(shown, "]\n%s", text);
	emit_output(shown);
	if (*event != '\0')
		sweep(words, count, &before, text, status);
	free_snapshot(&before);
}

static void perform(char *steps)
{
	replace(steps, " ; ", ";");
	for (char *step; (step = strsep(&steps, ";")) != nullptr;) {
		char *words[WORDS] = {}, text[TEXT_BYTES];
		int count = 0;

		if (*step == '~') {
			event_calls = isdigit(step[1]) ? (unsigned)strtoul(step + 1, &step, 10) : UINT_MAX;
			append(event, "%s", step + 1);
			continue;
		}
		while ((words[count] = strsep(&step, " ")) != nullptr)
			count++;
		if (edit(words))
			continue;
		run = (struct run){.counts_only_reads = strcmp(event, "fail") != 0};
		if (*words[0] != '-' && *words[0] != '!')
			show_command(words, count);
		else if ((*words[0]++ == '!') != (run_command(words, count, text) != 0))
			give_up("A preparation has gone wrong", text);
	}
}

/* Returns in a child, so that the files are removed even if a command aborts. */
static void enter_directory(void)
{
	char directory[] = "/dev/shm/offline-XXXXXX";
	int status = 1;

	if (mkdtemp(directory) == nullptr || chdir(directory) != 0 || mkdir("d", 0700) != 0)
		give_up("Cannot make", directory);
	if (fork() == 0)
		return;
	(void)wait(&status);
	restore(&(struct snapshot){});
	(void)(rmdir("d") + rmdir("run") + rmdir(directory));
	_exit(status != 0);
}

int main(int argc, char *argv[])
{
	static char line[TEXT_BYTES], names[FILES_MAX * 2][2][TEXT_BYTES / 16];
	const char *filter;
	struct snapshot start = {};
	unsigned name_count = 0;
	bool is_selected = false;

	prints = argc > 2;
	report = stdout;
	script = fopen(argv[1], "re");
	if (script == nullptr)
		give_up("Cannot read", argv[1]);
	enter_directory();
	(void)(setenv("TZ", "UTC0", 1) + setvbuf(report, nullptr, _IOLBF, 0));
	(void)(mallopt(M_MMAP_THRESHOLD, 16 << 20) +
	       mallopt(M_TRIM_THRESHOLD, 64 << 20)); /* page faults would take most of the time */
	filter = getenv("TEST_FILTER");
	while (fgets(line, sizeof(line), script) != nullptr) {
		char *steps = line + strlen("$ ");

		if (*line == '\t' && is_selected && !prints)
			give_up("This line of the transcript is missing", line);
		if (*line != '\t' && prints)
			emit(line);
		line[strcspn(line, "\n")] = '\0';
		name_count += sscanf(line, "%%%1022s %1023[^\n]", names[name_count][0] + 1,
				     names[name_count][1]) == 2;
		if (*line == '=') {
			const char *name = strsep(&steps, " ");

			is_selected = filter == nullptr || fnmatch(filter, name, 0) == 0;
			while (seen_count > 0)
				free(seen[--seen_count]);
			free_snapshot(&start);
			start = (struct snapshot){};
		}
		if ((*line != '=' && *line != '$') || !is_selected)
			continue;
		for (unsigned i = name_count; i-- > 0;) {
			names[i][0][0] = '%';
			replace(steps, names[i][0], names[i][1]);
		}
		convert_uuids(steps, false);
		restore(&start);
		perform(steps);
		if (*line == '=')
			start = take_snapshot();
	}
	free_snapshot(&start);
	return 0;
}
