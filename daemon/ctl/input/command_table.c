/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/input/command_table.h"

#include <string.h>

#define WORD(name, kind)     {name, WORD_##kind, false}
#define OPTIONAL(name, kind) {name, WORD_##kind, true}

#define WIPE		{"--wipe", "erase existing signatures on a new disk"}
#define AUTOMATIC	{"--automatic", "only if the leg has failed with an error"}
#define ASSUME_INACTIVE {"--assume-inactive", "proceed even if the disks record active nodes"}
#define FORCE_LAST_COPY {"--force", "even if the leg hangs or has a block's only good copy"}
#define SETTING_OPTION(constant, number, option, argument, kind, help)                                       \
	{"--" option " " argument "|off", help},

#define DISK_FORMS     "DISK is a path or a WWID."
#define LEG_FORMS      "DISK is a path, a WWID, a leg number or a disk UUID."
#define RATE_FORMS     "RATE is in bytes per second, with a unit such as K, M or G. 0 removes the limit."
#define CHECK_STATUSES "Exit status: 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN."

const struct command command_table[] = {
    {"status", command_status, NAME_WATCHED, GROUP_DAILY, .is_query = true, .words = {OPTIONAL("NAME", TEXT)},
     .summary = "show the state, any problem, and the next command",
     .options = {{"--terse", "one line for each managed mirror, for scripts"}}, .example = "data",
     .prints_json = true},
    {"check", command_check, NAME_WATCHED, GROUP_DAILY, .is_query = true, .words = {OPTIONAL("NAME", TEXT)},
     .summary = "one line and an exit status for monitoring",
     .details = "With NAME, that mirror must be usable.\n" CHECK_STATUSES, .example = "data",
     .is_check = true, .describe_fn = describe_check},
    {"check-setup", command_check_setup, NAME_NONE, GROUP_DAILY, .is_query = true,
     .summary = "judge whether the cluster would survive a failure", .details = CHECK_STATUSES,
     .is_check = true, .prints_json = true},
    {"re-add", command_re_add, NAME_LEGS, GROUP_DAILY, .words = {WORD("NAME", TEXT), WORD("DISK", DISK)},
     .summary = "use a failed disk again; resync what it missed", .details = LEG_FORMS,
     .options = {AUTOMATIC, {"--force", "although it was the source of legs that differ"}},
     .example = "data /dev/sdc"},
    {"replace", command_replace, NAME_LEGS, GROUP_DAILY,
     .words = {WORD("NAME", TEXT), WORD("OLD", DISK), WORD("NEW", DISK)},
     .summary = "copy a leg to another disk, then drop OLD",
     .details = "Give each disk as a path or a WWID. OLD can also be a leg number or a disk UUID.",
     .options = {WIPE, FORCE_LAST_COPY}, .example = "data 1 /dev/sdd"},
    {"wait", command_wait, NAME_WATCHED, GROUP_DAILY, .is_query = true, .words = {WORD("NAME", TEXT)},
     .summary = "return when the mirror or external table is in sync",
     .options = {{"--active", "instead, when it is active on this node"},
		 {"--device", "instead, when its device is here with the full size"},
		 {"--timeout TIME", "exit with status 5 after that time; 0 checks once"}},
     .example = "data --timeout 5m"},
    {"verify", command_verify, NAME_WATCHED, GROUP_DAILY, .words = {WORD("NAME", TEXT)},
     .summary = "compare the legs of a mirror or external table",
     .options = {{"--all", "each one that is active on this node"},
		 {"--repair", "give all legs of a managed mirror the best copy"},
		 {"--fail-on-mismatch", "exit with status 4 if they differ"},
		 {"--list", "list the ranges that differ"},
		 {"--older-than TIME", "only if no node has done so for that long, as in 25d"},
		 {"--cancel", "end a comparison (managed mirror: on any node)"}},
     .example = "data --repair", .prints_json = true},
    {"create", command_create, NAME_NONE, GROUP_LIFE, .words = {WORD("NAME", TEXT)},
     .summary = "create a mirror on blank disks, or adopt a disk",
     .details = "It needs either --leg or --adopt. " DISK_FORMS
		"\nWithout --shared, one node at a time can write to the mirror.",
     .options = {{"--leg DISK", "two to four times; one of two may be the word missing"},
		 {"--shared", "all nodes can write at once, as GFS2 needs"},
		 {"--adopt DISK", "make a mirror with one leg of a disk and its data"},
		 {"--dry-run", "with --adopt: only show how far to enlarge the disk"},
		 {"--force", "with --adopt: although its data may be outdated"},
		 WIPE,
		 {"--assume-clean", "skip the initial resync: the disks are identical"},
		 {"--region-size SIZE", "for example 512K; the default depends on disk size"},
		 {"--nodes N", "nodes 1 to N may use the mirror (16)"},
		 {"--size SIZE", "use only so much; with --adopt: the disk's old size"}},
     .example = "data --leg /dev/sdb --leg /dev/sdc"},
    {"scan", command_scan, NAME_NONE, GROUP_LIFE, .is_query = true,
     .summary = "list the mirrors on the disks of this node", .prints_json = true},
    {"activate", command_activate, NAME_ON_DISKS, GROUP_LIFE, .words = {WORD("NAME", TEXT)},
     .summary = "start to use a mirror on this node",
     .details = "A shared mirror, and any on a single host, gets /dev/mapper/NAME at once.\n"
		"Otherwise this node is a standby until `promote'.",
     .options = {{"--degraded", "go on without missing disks, which may lose writes"},
		 {"--force", "with --degraded: although the others are outdated"}},
     .example = "data"},
    {"deactivate", command_deactivate, NAME_ACTIVE, GROUP_LIFE, .words = {WORD("NAME", TEXT)},
     .summary = "stop using it here, and remove /dev/mapper/NAME",
     .options = {{"--all", "each mirror that is active on this node"},
		 {"--force", "do not wait for the last leg in sync, which is lost"}},
     .example = "data"},
    {"promote", command_promote, NAME_ACTIVE, GROUP_LIFE, .words = {WORD("NAME", TEXT)},
     .summary = "become the writer, and create /dev/mapper/NAME",
     .details = "The mirror must be active here. It is refused while another node is the writer.",
     .example = "data"},
    {"demote", command_demote, NAME_ACTIVE, GROUP_LIFE, .words = {WORD("NAME", TEXT)},
     .summary = "remove /dev/mapper/NAME, and become a standby",
     .details = "It fails while the device is open.", .example = "data"},
    {"set", command_set, NAME_ACTIVE, GROUP_LIFE, .words = {WORD("NAME", TEXT)},
     .summary = "show or change a mirror's settings",
     .details = "They apply to all nodes. NODES are IDs or names.",
     .options = {SETTINGS(SETTING_OPTION){"--force", "share it although it holds XFS, ext4 or the like"}},
     .example = "data --start-after 2m"},
    {"grow", command_grow, NAME_LEGS, GROUP_LIFE, .words = {WORD("NAME", TEXT)},
     .summary = "extend a mirror to the size of its disks", .details = "First rescan the disks on all nodes.",
     .options = {{"--size SIZE", "only to this multiple of the region size"},
		 {"--force", "although another node cannot follow yet"}},
     .example = "data --size 200G"},
    {"rename", command_rename, NAME_ON_DISKS, GROUP_LIFE,
     .words = {WORD("NAME", TEXT), WORD("NEWNAME", TEXT)}, .summary = "change the name of an inactive mirror",
     .options = {ASSUME_INACTIVE}, .example = "data archive"},
    {"destroy", command_destroy, NAME_ON_DISKS, GROUP_LIFE, .words = {WORD("NAME", TEXT)},
     .summary = "erase a mirror's metadata from ALL its disks",
     .options = {{"--force", "although its contents are lost"}, ASSUME_INACTIVE}, .example = "data"},
    {"fail", command_fail, NAME_LEGS, GROUP_LEGS, .words = {WORD("NAME", TEXT), WORD("DISK", DISK)},
     .summary = "stop writing to a disk", .details = LEG_FORMS, .options = {FORCE_LAST_COPY},
     .example = "data /dev/sdc"},
    {"add", command_add, NAME_LEGS, GROUP_LEGS, .words = {WORD("NAME", TEXT), WORD("DISK", DISK)},
     .summary = "add a leg, or give a missing one its disk", .details = DISK_FORMS, .options = {WIPE},
     .example = "data /dev/sdd"},
    {"remove", command_remove, NAME_LEGS, GROUP_LEGS, .words = {WORD("NAME", TEXT), WORD("DISK", DISK)},
     .summary = "take a leg out of the mirror for good", .details = LEG_FORMS, .options = {FORCE_LAST_COPY},
     .example = "data /dev/sdc"},
    {"set-source", command_set_source, NAME_LEGS, GROUP_LEGS,
     .words = {WORD("NAME", TEXT), WORD("DISK", DISK)},
     .summary = "read from this leg, and let a repair keep it", .details = LEG_FORMS,
     .options = {{"--force", "although I/O may pause, or data in use may change"}},
     .example = "data /dev/sdc"},
    {"erase", command_erase, NAME_ON_DISKS, GROUP_LEGS, .words = {WORD("NAME", TEXT), WORD("DISK", DISK)},
     .summary = "erase the metadata of a failed or former disk", .details = LEG_FORMS,
     .options = {{"--force", "although it may have data that the legs lack"}, ASSUME_INACTIVE},
     .example = "data /dev/sdc"},
    {"spare add", command_spare_add, NAME_LEGS, GROUP_LEGS, .words = {WORD("NAME", TEXT), WORD("DISK", DISK)},
     .summary = "reserve a disk to replace a leg that fails", .details = DISK_FORMS,
     .options = {WIPE, {"--force", "even if the disk has a block's only good copy"}},
     .example = "data /dev/sdd"},
    {"spare remove", command_spare_remove, NAME_ON_DISKS, GROUP_LEGS,
     .words = {WORD("NAME", TEXT), WORD("DISK", DISK)}, .summary = "make a spare a blank disk again",
     .details = DISK_FORMS " For a spare that is gone, give the word missing.", .example = "data /dev/sdd"},
    {"spare list", command_spare_list, NAME_ON_DISKS, GROUP_LEGS, .is_query = true,
     .words = {OPTIONAL("NAME", TEXT)}, .summary = "list the spares on the disks of this node",
     .example = "data", .prints_json = true},
    {"spare use", command_spare_use, NAME_LEGS, GROUP_LEGS,
     .words = {WORD("NAME", TEXT), OPTIONAL("LEG", DISK)},
     .summary = "replace a leg that is out with a spare now", .options = {AUTOMATIC}, .example = "data"},
    {"copy pause", command_copy_pause, NAME_NONE, GROUP_RESYNC, .summary = "pause resync on all nodes"},
    {"copy resume", command_copy_resume, NAME_NONE, GROUP_RESYNC, .summary = "resume resync on all nodes"},
    {"copy rate", command_copy_rate, NAME_NONE, GROUP_RESYNC, .words = {WORD("RATE", RATE)},
     .summary = "limit resync and verify, per node and mirror", .details = RATE_FORMS, .example = "20M"},
    {"confirm-dead", command_confirm_dead, NAME_NONE, GROUP_RESCUE, .words = {WORD("NODE", TEXT)},
     .summary = "confirm that a node is off",
     .details = "Its regions are then resynced. DATA IS LOST if it is still running.\n"
		"NODE is its ID, or its name in corosync.conf.",
     .options = {{"--force", "although corosync lists it, or it is seen writing"}}, .example = "2"},
    {"accept-block", command_accept_block, NAME_ACTIVE, GROUP_RESCUE,
     .words = {WORD("NAME", TEXT), WORD("BLOCK", TEXT)}, .summary = "let a rebuild pass an unreadable block",
     .details = "Run it on the node whose status names the block.", .example = "data 5000"},
    {"accept-loss", command_accept_loss, NAME_ACTIVE, GROUP_RESCUE, .words = {WORD("NAME", TEXT)},
     .summary = "clear the alarm that writes may have been lost", .example = "data"},
    {"examine", command_examine, NAME_NONE, GROUP_RESCUE, .is_query = true, .words = {WORD("DISK", DISK)},
     .summary = "show the mirror metadata on a disk", .details = DISK_FORMS, .example = "/dev/sdb",
     .prints_json = true},
    {"keep", command_keep, NAME_ON_DISKS, GROUP_RESCUE, .words = {WORD("NAME", TEXT), WORD("DISK", DISK)},
     .summary = "keep only this disk's data",
     .details = "For a split brain or a restored snapshot. It first shows what would be lost.\n" LEG_FORMS,
     .options = {{"--force", "accept that loss"}, ASSUME_INACTIVE}, .example = "data /dev/sdb"},
    {"release", command_release, NAME_ON_DISKS, GROUP_RESCUE,
     .words = {WORD("NAME", TEXT), WORD("DISK", DISK)},
     .summary = "turn a leg into a plain disk with the data", .details = LEG_FORMS,
     .options = {{"--force", "although another disk may have better data"},
		 ASSUME_INACTIVE,
		 {"--skip-bad-sectors", "give up data that cannot be read or stored"}},
     .example = "data /dev/sdb"},
    {"dump", command_dump, NAME_NONE, GROUP_RESCUE, .is_query = true,
     .summary = "print the daemon's last messages", .details = "This also works after a crash."},
    {"trace on", command_trace_on, NAME_NONE, GROUP_RESCUE, .summary = "log the trace of mirrorlogd -D"},
    {"trace off", command_trace_off, NAME_NONE, GROUP_RESCUE, .summary = "end that trace"},
    {"events", command_events, NAME_NONE, GROUP_MONITORING, .is_query = true,
     .summary = "print the state and each change as JSON lines", .prints_json = true},
    {"metrics", command_metrics, NAME_NONE, GROUP_MONITORING, .is_query = true,
     .summary = "print metrics in the Prometheus text format", .describe_fn = describe_metrics},
    {"check-site", command_check_site, NAME_NONE, GROUP_MONITORING, .is_query = true,
     .summary = "succeed if this node's site should win a tie",
     .details = "For the heuristics of corosync-qdevice.", .describe_fn = describe_site},
    {"identify", command_identify, NAME_NONE, GROUP_MONITORING, .is_query = true,
     .words = {WORD("DISK", DISK)}, .summary = "print a disk's mirror as udev properties",
     .example = "/dev/sdb", .describe_fn = describe_properties},
    {"repair pause", command_repair_pause, NAME_NONE, GROUP_EXTERNAL,
     .summary = "stop the copies that this daemon makes"},
    {"repair resume", command_repair_resume, NAME_NONE, GROUP_EXTERNAL,
     .summary = "continue the copies that this daemon makes"},
    {"repair throttle", command_repair_throttle, NAME_EXTERNAL, GROUP_EXTERNAL,
     .words = {WORD("UUID", TEXT), WORD("RATE", RATE)}, .summary = "limit the copies that this daemon makes",
     .details = RATE_FORMS, .options = {{"--all", "for each present and future log"}},
     .example = "--all 20M"},
    {"fail-kept", command_fail_kept, NAME_EXTERNAL, GROUP_EXTERNAL, .words = {OPTIONAL("UUID", TEXT)},
     .summary = "end a wait for quorum, for other tables or for a leg",
     .details = "Without quorum, it fails the waiting writes. With a UUID or device name, it also\n"
		"refuses a table that waits with the reason mismatch, or declares the leg lost\n"
		"that stops a table's I/O.",
     .example = "vg-lv"},
    {.name = NULL},
};

const char *command_after(const struct command *command, const char *first)
{
	size_t length = strcspn(command->name, " ");

	if (strlen(first) != length || strncmp(first, command->name, length) != 0)
		return NULL;
	return command->name[length] == '\0' ? "" : command->name + length + 1;
}

const struct command *command_find(const char *first, const char *second)
{
	FOR_COMMANDS (command) {
		const char *rest = command_after(command, first);

		if (rest != NULL && (*rest == '\0' || (second != NULL && strcmp(rest, second) == 0)))
			return command;
	}
	return NULL;
}

const struct command_option *command_option(const struct command *command, const char *name)
{
	size_t length = strcspn(name, "=");

	for (const struct command_option *option = command->options; option->synopsis != NULL; option++)
		if (strcspn(option->synopsis + 2, " ") == length &&
		    strncmp(option->synopsis + 2, name, length) == 0)
			return option;
	return NULL;
}

int command_count_words(const struct command *command)
{
	int count = 0;

	while (count < WORDS_MAX && command->words[count].name != NULL)
		count++;
	return count;
}
