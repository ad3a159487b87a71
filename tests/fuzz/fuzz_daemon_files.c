/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a daemon leaves for the next: the files "identity", "aborts" and OPEN_FILE, and a file whose name is "resync." and the text
 * of "debt".
 */
#include <dirent.h>
#include <inttypes.h>

#include "daemon/identity/kept_identity.h"
#include "daemon/port/system/abort_file.h"
#include "daemon/port/system/open_mirrors.h"
#include "daemon/state/state_files.h"
#include "tests/fuzz/files.h"

/* It only has to exist: its entries come from below, and its files from the input. */
#define DIRECTORY "/proc/self/fd"
#define OPEN_FILE "open.11111111-1111-1111-1111-111111111111.data"

struct dirent *__wrap_readdir64(DIR *directory);

struct dirent *__wrap_readdir64(DIR *directory)
{
	static struct dirent entries[2] = {[1].d_name = OPEN_FILE};
	static unsigned calls;
	unsigned index = calls++ % 3;

	(void)directory;
	(void)snprintf(entries[0].d_name, sizeof(entries[0].d_name), "resync.%s", files_text("debt"));
	return index < 2 ? &entries[index] : NULL;
}

/* No content hides the mirror, and what was read survives a rewrite. */
static void check_open_mirror(void)
{
	struct open_mirror *first, *next;

	FUZZ_CHECK(open_mirrors_read(DIRECTORY, &first) == 1);
	FUZZ_CHECK(first->service.state < SERVICE_STATES_END);
	open_mirror_note(DIRECTORY, first);
	FUZZ_CHECK(open_mirrors_read(DIRECTORY, &next) == 1);
	FUZZ_CHECK(memcmp(next->receipts, first->receipts, sizeof(first->receipts)) == 0);
	FUZZ_CHECK(next->generation == first->generation && next->service.state == first->service.state);
	free(first);
	free(next);
}

/* Exactly the names that the daemon would write count, or it could not erase the debt. */
static void check_debt(const char *text)
{
	static struct state_files *files;
	static struct port_config config;
	uint64_t key = strtoull(text, NULL, 16);
	struct stored_state *state;
	char again[17];

	if (files == NULL) {
		config.loop = qb_loop_create();
		FUZZ_CHECK(state_files_open(&config, DIRECTORY, &files) == 0);
	}
	state = state_files_load(files, false);
	(void)snprintf(again, sizeof(again), "%016" PRIx64, key);
	FUZZ_CHECK(state->debt_count == (strcmp(again, text) == 0));
	FUZZ_CHECK(state->debt_count == 0 || state->debts[0].key == key);
	json_object_put(state->incidents);
	json_object_put(state->verify);
	free(state->debts);
	free(state);
}

/* A refusal changes nothing. Otherwise the next daemon gets the same IDs. */
static void check_identity(bool is_alone)
{
	struct core_config first = {.boot = 1, .machine = 2, .node = 1, .alone = is_alone};
	struct core_config next = {.boot = 1, .machine = 3, .node = 2};

	if (kept_identity_apply(DIRECTORY, &first) != 0) {
		FUZZ_CHECK(is_alone && first.machine == 2 && first.node == 1);
		FUZZ_CHECK(kept_identity_apply(DIRECTORY, &first) != 0);
		return;
	}
	FUZZ_CHECK(!is_alone || first.node == 1);
	first.owners[2].boot++;
	kept_identity_note_owner(DIRECTORY, 3, first.owners[2]);
	FUZZ_CHECK(kept_identity_apply(DIRECTORY, &next) == 0);
	FUZZ_CHECK(next.node == first.node && next.machine == first.machine);
	FUZZ_CHECK(memcmp(next.owners, first.owners, sizeof(first.owners)) == 0);
}

/* The last line survives the copy from the state directory to the run directory. */
static void check_aborts(void)
{
	struct abort_file stored, copy;
	FILE *emptied;

	(void)abort_file_read(DIRECTORY, &stored);
	FUZZ_CHECK((stored.lines == 0) == (*stored.last_text == '\0'));
	emptied = fopen(ABORT_FILE, "we");
	FUZZ_CHECK(emptied != NULL);
	(void)fclose(emptied);
	abort_file_append(DIRECTORY, stored.last_text);
	FUZZ_CHECK(abort_file_read(DIRECTORY, &copy) && copy.lines == (stored.lines > 0));
	FUZZ_CHECK(strcmp(copy.last_text, stored.last_text) == 0);
	FUZZ_CHECK(!abort_file_has_refusal(&copy) || strstr(files_text(ABORT_FILE), ABORT_REFUSAL) != NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	files_load(data, size);
	if (*files_text("debt") != '\0')
		check_debt(files_text("debt"));
	check_open_mirror();
	check_identity(true);
	check_identity(false);
	check_aborts();
	return 0;
}
