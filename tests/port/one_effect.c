/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * For tests/cli/durability: gives one effect to a port, and exits at the moment when the core would get the result. The status is
 * 0 for success, and 1 for an error.
 *
 * Usage: one_effect DIR EFFECT. DIR has the mirror "data" on two files, or the legs 9:0 to 9:2 and the log device 9:3.
 */
#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/port/disk/disks.h"
#include "daemon/port/disk/external_disks.h"
#include "daemon/state/state_files.h"

static const struct extent EXTENTS[] = {{1 << 20, BLOCK_BYTES}, {2 << 20, BLOCK_BYTES}};
static const uint8_t BYTES[2 * BLOCK_BYTES];

static const char *name;
static struct disks *disks;
static struct external_disks *external;

static size_t extent_count(void)
{
	return strstr(name, "scatter") != NULL ? 2 : 1;
}

static void perform_managed(const struct event *event)
{
	assert(event->found.count == 2);
	disks_perform(disks, &(struct effect){
				 .type = strcmp(name, "flush") == 0 ? EFFECT_FLUSH : EFFECT_WRITE,
				 .disks = {event->found.disks[0].disk, event->found.disks[1].disk},
				 .io = {.extents = EXTENTS,
					.count = extent_count(),
					.data = BYTES,
					.after = EXTENTS[0]},
			     });
}

static void perform_external(enum external_io kind)
{
	static const struct target_layout TARGET = {.leg_count = 3,
						    .legs = {{{9, 0}, 0}, {{9, 1}, 0}, {{9, 2}, 0}}};
	const struct external_io_request request = {
	    .kind = kind,
	    .target = &TARGET,
	    .log_device = &(struct device_id){9, 3},
	    .extents = EXTENTS,
	    .extent_count = extent_count(),
	    .data = BYTES,
	};

	external_disks_perform(external,
			       &(struct effect){.type = EFFECT_TABLE_IO, .token = 1, .table_io = &request});
}

static void on_table_io(const struct external_io_result *result)
{
	if (result->kind != EXTERNAL_IO_OPEN)
		_exit(result->error != 0);
	if (strcmp(name, "external-flush-writes") == 0)
		perform_external(EXTERNAL_IO_FLUSH_WRITES);
	else if (strcmp(name, "external-flush-copies") == 0)
		perform_external(EXTERNAL_IO_FLUSH_COPIES);
	else
		perform_external(EXTERNAL_IO_WRITE_LOG);
}

static void on_event(void *context, const struct event *event)
{
	(void)context;
	switch (event->type) {
	case EVENT_FOUND: perform_managed(event); break;
	case EVENT_TABLE_IO: on_table_io(event->table_io); break;
	case EVENT_IO: _exit(event->io.errors[0] != 0 || event->io.errors[1] != 0);
	case EVENT_STORED: _exit(event->store_error != 0);
	default: break;
	}
}

static int start(const struct port_config *config)
{
	static const struct last_names names;
	struct state_files *files;

	if (strcmp(name, "store") == 0) {
		if (state_files_open(config, config->disks_dir, &files) != 0)
			return -1;
		state_files_perform(files, &(struct effect){.type = EFFECT_STORE,
							    .token = 1,
							    .store.sector = BYTES,
							    .store.names = &names});
	} else if (strstr(name, "external") != NULL) {
		if (external_disks_new(config, 1, &external) != 0)
			return -1;
		perform_external(EXTERNAL_IO_OPEN);
	} else {
		if (disks_open(config, &disks) != 0)
			return -1;
		disks_perform(disks, &(struct effect){.type = EFFECT_FIND, .find.name = "data"});
	}
	return 0;
}

int main(int argc, char *argv[])
{
	struct port_config config = {.sink.post = on_event, .run_dir = "/run"};

	if (argc != 3) {
		fputs("usage: one_effect DIR EFFECT\n", stderr);
		return 2;
	}
	config.loop = qb_loop_create();
	config.disks_dir = argv[1];
	name = argv[2];
	if (start(&config) == 0)
		qb_loop_run(config.loop);
	return 2;
}
