/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands of mirrorlogctl. Each prints what it has to say, complaints to stderr. */
#ifndef DAEMON_CTL_COMMANDS_H
#define DAEMON_CTL_COMMANDS_H

#include <stdint.h>

#include "daemon/ctl/say.h"
#include "protocol/disk/superblock.h"

#define WORDS_MAX 3

/* The command line, as far as it could be checked without looking at disks. Texts are borrowed. */
struct arguments {
	const char *run_dir;
	const char *disks_dir;	      /* for tests: its files are the disks; or NULL */
	const char *words[WORDS_MAX]; /* what follows the command */
	const char *identity;  /* NAME for the disks: the UUID if the daemon was asked and has it (name.h) */
	const char *typed_leg; /* words[1] before a WWID became a path (disk_word.h) */
	const char *legs[LEGS];
	unsigned leg_count;
	const char *adopted;   /* the disk of --adopt, or NULL */
	const char *size_word; /* --size as it was typed, or NULL */
	int64_t rate_bytes;
	uint64_t size_bytes; /* 0: not given */
	int32_t timeout_s;   /* -1: not given */
	int32_t age_s;	     /* 0: not given */
	struct settings_change settings;
	const char
	    *node_words[SETTINGS_KNOWN]; /* the settings that name nodes, as they were typed; or NULL */
	uint32_t region_bytes, nodes;	 /* 0: not given */
	bool json, terse, degraded, repair, wipe, assume_clean, all, force, assume_inactive, fail_on_mismatch;
	bool automatic, cancel, list, dry_run, shared;
	bool skip_bad_sectors;
	bool until_active, until_device;
	leg_set_t
	    undrained; /* the numbers of the legs that were members when the command got its reservation (reserve.h) */
};

typedef enum exit_status command_fn(const struct arguments *arguments);

/* These need no daemon. */
command_fn command_adopt, command_create, command_destroy, command_erase, command_examine, command_identify,
    command_keep, command_scan, command_release, command_rename, command_spare_list, command_spare_remove;

/* This uses the daemon if it runs. */
command_fn command_check_setup;

/* These prepare a disk, then the daemon takes over. */
command_fn command_add, command_fail, command_re_add, command_remove, command_replace, command_set_source,
    command_spare_add, command_spare_use;

/* These show what the daemon knows. */
command_fn command_status, command_check, command_check_site, command_metrics, command_events, command_dump,
    command_wait;

/* These are requests to the daemon, and no more. */
command_fn command_activate, command_deactivate, command_promote, command_demote, command_grow,
    command_verify, command_trace_on, command_trace_off, command_copy_pause, command_copy_resume,
    command_copy_rate, command_accept_block, command_accept_loss, command_confirm_dead, command_set;

/* These are requests about external tables. */
command_fn command_repair_pause, command_repair_resume, command_repair_throttle, command_fail_kept;

#endif
