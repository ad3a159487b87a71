/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `confirm-dead`. The daemon checks the heartbeats on the mirrors that it has (protocol/FENCING). This command first checks those
 * on all other visible mirrors, such as one whose activation was refused.
 */
#include <poll.h>
#include <stdlib.h>
#include <sys/param.h>

#include "common/memory.h"
#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/nodes.h"
#include "daemon/ctl/client/records.h"
#include "daemon/ctl/disks/disk_faults.h"
#include "daemon/ctl/outcome.h"

#define MS_PER_S 1000

/* A disk on which the node seems to be active, with its last heartbeat there. */
struct witness {
	const struct labelled_disk *disk;
	struct heartbeat last;
};

/* All zero if the disk has none, or cannot be read. */
static struct heartbeat last_heartbeat(const struct labelled_disk *disk, node_id_t node)
{
	struct heartbeats heartbeats;

	return disk_faults_read_heartbeats(disk, &heartbeats) ? heartbeats.nodes[node - 1].newest
							      : (struct heartbeat){.count = 0};
}

static bool is_member(struct json_object *status, node_id_t node)
{
	struct json_object *members = member(status, "members");

	for (size_t i = 0; i < array_count(members); i++)
		if (json_object_get_uint64(json_object_array_get_idx(members, i)) == node)
			return true;
	return false;
}

static bool is_suspected(struct json_object *status, node_id_t node, uint64_t boot)
{
	struct json_object *suspects = member(status, "suspected_boots");

	for (size_t i = 0; i < array_count(suspects); i++) {
		struct json_object *suspect = json_object_array_get_idx(suspects, i);

		if (member_number(suspect, "node") == node &&
		    strtoull(member_text(suspect, "boot"), NULL, 16) == boot)
			return true;
	}
	return false;
}

/*
 * Other clusters, such as one of guests, have the same node IDs. So a heartbeat counts if it is of a boot that the command would
 * declare dead, or if the mirror belongs to this cluster and no member has that ID. Returns the number of witnesses.
 */
static size_t find_witnesses(const struct arguments *arguments, struct json_object *status,
			     const struct found_disks *found, node_id_t node, struct witness *ret_witnesses)
{
	size_t count = 0;

	FOR_FOUND_MIRRORS (mirror, found) {
		bool any_boot_counts = !is_member(status, node) &&
				       records_know_use(arguments, &mirror->current->label.mirror);

		if (status_mirror(status, mirror->uuid) != NULL)
			continue;
		FOR_DISKS (disk, mirror->disks) {
			const struct heartbeat last = last_heartbeat(disk, node);

			if (last.active && (any_boot_counts || is_suspected(status, node, last.boot)))
				ret_witnesses[count++] = (struct witness){disk, last};
		}
	}
	return count;
}

/* Returns a disk that gets a further heartbeat, or NULL. A slow node writes less often, so its pace is added to the wait. */
static const struct labelled_disk *await_heartbeat(const struct witness *witnesses, size_t count,
						   node_id_t node)
{
	unsigned seconds = 0;

	for (size_t i = 0; i < count; i++)
		seconds = MAX(seconds, (unsigned)HEARTBEAT_WATCH_S + witnesses[i].last.pace_s);
	(void)poll(NULL, 0, (int)seconds * MS_PER_S);
	for (size_t i = 0; i < count; i++)
		if (last_heartbeat(witnesses[i].disk, node).count > witnesses[i].last.count)
			return witnesses[i].disk;
	return NULL;
}

/* Complains if it returns false. */
static bool is_silent_elsewhere(const struct arguments *arguments, struct json_object *status, node_id_t node)
{
	const struct labelled_disk *written;
	struct witness *witnesses;
	struct found_disks found;
	size_t room = 1;

	if (node_bit(node) == 0)
		return true;
	if (!inventory_take(arguments, &found))
		return false;
	FOR_FOUND_MIRRORS (mirror, &found)
		room += mirror->disks.count;
	witnesses = memory_new(room * sizeof(*witnesses));
	written = await_heartbeat(witnesses, find_witnesses(arguments, status, &found, node, witnesses),
				  node);
	if (written != NULL)
		(void)complain("a host still writes to %s of %s as node %u: power it off first. --force "
			       "overrides this check, "
			       "and can lose data",
			       written->path, written->label.name, node);
	free(witnesses);
	inventory_free(&found);
	return written == NULL;
}

static enum exit_status confirm(const struct arguments *arguments, struct json_object *status, node_id_t node)
{
	const struct control_request request = {.type = arguments->force ? CONTROL_CONFIRM_DEAD_FORCED
									 : CONTROL_CONFIRM_DEAD,
						.node = node};
	struct answer answer;

	if (!arguments->force && !is_silent_elsewhere(arguments, status, node))
		return STATUS_FAILED;
	answer = daemon_ask(arguments->run_dir, &request);
	return outcome_of_answer(&answer, "", "that node is known to be dead");
}

enum exit_status command_confirm_dead(const struct arguments *arguments)
{
	struct answer answer = daemon_status(arguments->run_dir);
	const struct node_names names = nodes_decode(answer.object);
	enum exit_status status = answer.status;
	node_id_t node;

	if (nodes_parse(&names, arguments->words[0], &node, 1) != 1)
		status = nodes_complain(&names, "confirm-dead", arguments->words[0],
					"the ID or name of one node");
	else if (status == STATUS_GOOD)
		status = confirm(arguments, answer.object, node);
	else
		answer_complain(&answer);
	json_object_put(answer.object);
	return status;
}
