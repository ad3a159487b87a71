/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the owner does to machines, cables and disks, and with other programs than mirrorlogctl. */
#include <stdlib.h>
#include <string.h>

#include "tests/sim/machines.h"
#include "tests/sim/owner.h"
#include "tests/sim/setup_faults.h"

#define BOOT_NS (30 * SECOND)

static void activate(const struct step *step, unsigned node)
{
	step->sim->nodes[node].devices[step->mirror].closed = false;
	(void)admin_command(step->sim, node, step->mirror,
			    (struct control_request){.type = CONTROL_ACTIVATE});
}

static bool start_daemon(const struct step *step)
{
	const struct sim_node *node = &step->sim->nodes[step->node];

	if (!node->up)
		return false;
	host_daemon_start(step->sim, step->node);
	owner_wait(step->sim, OWNER_ANSWER_NS);
	return true;
}

static bool power_off(const struct step *step, unsigned node)
{
	host_die(step->sim, node);
	owner_wait(step->sim, OWNER_ANSWER_NS);
	return true;
}

static bool power_off_this(const struct step *step)
{
	return power_off(step, step->node);
}

/* The owner finds the machine that writes under that node ID, wherever it is. */
static bool power_off_named(const struct step *step)
{
	struct sim *sim = step->sim;

	for (unsigned node = 1; node <= sim->node_count; node++)
		if (sim->nodes[node].node_id == step->named_id && node != step->reader &&
		    (sim->nodes[step->reader].corosync->group & mask_of(node)) == 0)
			host_die(sim, node);
	owner_wait(sim, OWNER_ANSWER_NS);
	return true;
}

static bool reboot(const struct step *step, unsigned node)
{
	if (!step->sim->nodes[node].up)
		return false;
	(void)power_off(step, node);
	host_boot(step->sim, node);
	host_daemon_start(step->sim, node);
	activate(step, node);
	owner_wait(step->sim, BOOT_NS);
	return true;
}

static bool reboot_this(const struct step *step)
{
	return reboot(step, step->reader);
}

static bool reboot_named(const struct step *step)
{
	return reboot(step, step->named);
}

static bool confirm_fencing(const struct step *step)
{
	struct sim_node *node = &step->sim->nodes[step->named];

	if (step->named == 0 || node->up)
		return false;
	node->fenced_boot = node->boot;
	group_watches_check(step->sim);
	owner_wait(step->sim, OWNER_ANSWER_NS);
	return true;
}

static bool reconnect(const struct step *step)
{
	struct sim *sim = step->sim;

	if (sim->nodes[step->named].cluster == CLUSTER_CUT_OFF)
		machines_reconnect(sim, step->named);
	fault_split(sim, 0);
	owner_wait(sim, OWNER_ANSWER_NS);
	return true;
}

static bool restore_disks(const struct step *step)
{
	struct sim *sim = step->sim;

	for (unsigned i = sim_first_disk(sim, step->mirror); i < sim_first_disk(sim, step->mirror + 1); i++) {
		sim->disks[i].hung = 0;
		fault_disk(sim, i, 0);
	}
	owner_wait(sim, OWNER_ANSWER_NS);
	return true;
}

static bool make_disk_fail(const struct step *step)
{
	struct sim *sim = step->sim;
	bool has_failed = false;

	for (unsigned i = 1; i <= sim_disk_count(sim); i++) {
		if (!disk_hangs(sim, &sim->disks[i], step->node))
			continue;
		sim->disks[i].hung &= ~mask_of(step->node);
		fault_disk(sim, i, sim->disks[i].broken | mask_of(step->node));
		has_failed = true;
	}
	owner_wait(sim, OWNER_ANSWER_NS);
	return has_failed;
}

static bool write_zeroes(const struct step *step)
{
	struct sim *sim = step->sim;
	const struct sim_mirror *mirror = &sim->mirrors[step->mirror];
	uint64_t block = strtoull(strstr(step->command, "seek=") + strlen("seek="), NULL, 10);

	if (sim->nodes[step->node].devices[step->mirror].number < 0) {
		if (strstr(step->command, "conv=nocreat") == NULL)
			owner_complain(step, "creates a file", "this node has no such device");
		return false;
	}
	(void)users_write(sim, step->node, step->mirror,
			  (region_t)(block * BLOCK_BYTES / mirror->label.region_bytes));
	owner_wait(sim, OWNER_ANSWER_NS);
	return true;
}

/* Which of them the text means is clear, because each story has only one. */
static bool mend_setup(const struct step *step)
{
	struct sim *sim = step->sim;
	struct setup_faults *faults = &sim->nodes[step->node].setup;
	bool lacks_device = faults->damage == DAMAGE_DISPLACED || faults->damage == DAMAGE_FILE;

	if (faults->reserved_disk != 0)
		fault_disk(sim, faults->reserved_disk, 0);
	*faults = (struct setup_faults){.is_inspected = faults->is_inspected,
					.damage = lacks_device ? DAMAGE_REMOVED : DAMAGE_NONE};
	if (sim->nodes[step->node].core != NULL)
		setup_faults_inspect(sim, step->node, NULL);
	owner_wait(sim, OWNER_ANSWER_NS);
	return true;
}

static bool use_one_mode(const struct step *step)
{
	step->sim->mode = step->sim->nodes[step->named].fencing;
	host_daemon_kill(step->sim, step->reader);
	host_daemon_start(step->sim, step->reader);
	activate(step, step->reader);
	owner_wait(step->sim, OWNER_ANSWER_NS);
	return true;
}

static bool upgrade(const struct step *step)
{
	step->sim->nodes[step->named].paused_until_ns = 0;
	host_daemon_kill(step->sim, step->named);
	host_daemon_start(step->sim, step->named);
	owner_wait(step->sim, OWNER_ANSWER_NS);
	return true;
}

void owner_end_faults(const struct step *step)
{
	struct sim *sim = step->sim;

	fault_split(sim, 0);
	(void)restore_disks(step);
	MASK_FOREACH (node, machines_of(sim, CLUSTER_HOME)) {
		if (!sim->nodes[node].up)
			host_boot(sim, node);
		host_daemon_start(sim, node);
		activate(step, node);
	}
	owner_wait(sim, BOOT_NS);
}

const struct action OWNER_CHORES[] = {
    {"systemctl start mirrorlogd", start_daemon},
    {"start mirrorlogd there", start_daemon},
    {"reboot this node", reboot_this},
    {"reboot it", reboot_this},
    {"reboot that node", reboot_named},
    {"have this node fenced", power_off_this},
    {"power it off", power_off_named},
    {"power off the host", power_off_named},
    {"pcs stonith confirm", confirm_fencing},
    {"reconnect ", reconnect},
    {"check its cables", restore_disks},
    {"check the source's cables", restore_disks},
    {"check the disk's paths", restore_disks},
    {"restore the paths", restore_disks},
    {"restore the disk", restore_disks},
    {"bring back", restore_disks},
    {"multipathd disablequeueing", make_disk_fail},
    {"echo offline", make_disk_fail},
    {"dd if=/dev/zero", write_zeroes},
    {"multipathd restorequeueing", restore_disks},
    {"dmsetup resume", restore_disks},
    {"make it writable", mend_setup},
    {"make /var/lib/mirrorlogd writable", mend_setup},
    {"once the module is loaded", mend_setup},
    {"rename or remove that device", mend_setup},
    {"list the disk in the fence device", mend_setup},
    {"echo 1 >/sys/block/DISK/device/rescan", mend_setup},
    {"multipathd resize", mend_setup},
    {"stop what", mend_setup},
    {"mv --backup=numbered /dev/mapper/", mend_setup},
    {"upgrade that node", upgrade},
    {"give all nodes the same --fencing", use_one_mode},
    {"dmesg", NULL},
    {"dmsetup info", NULL},
    {"lsblk", NULL},
    {"corosync-quorumtool -s", NULL},
    {NULL, NULL},
};
