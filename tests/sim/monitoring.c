/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Gives the cores samples of the I/O statistics, and checks guarantee 8: the status shows what users experience. */
#include <string.h>

#include "daemon/core/managed/status.h"
#include "tests/sim/roles.h"
#include "tests/sim/sim.h"
#include "tests/sim/writers.h"
#include "daemon/core/timers.h"

#define NOTICE_NS    (3 * SECOND) /* until the next heartbeat has failed */
#define BUSY_SAMPLES 4		  /* about 2 s */
#define BUSY_GAP_NS  (5 * SECOND)
#define WRONG_MAX_NS (15 * SECOND) /* for which a state may miss a wait, or be a false alarm */

/* In sequence, on a disk that lags: for the marks and the reconnect that come before a table reload. */
#define RELOAD_REQUESTS 16

static const char HAS_WAITED[] = "has waited for 10 s";

static uint64_t later(uint64_t a_ns, uint64_t b_ns)
{
	return a_ns > b_ns ? a_ns : b_ns;
}

/* A daemon cannot know what happened before it started, or while it stood still. */
static uint64_t watching_since_ns(const struct sim_node *node)
{
	return later(node->started_ns, node->paused_until_ns);
}

static uint64_t earlier(uint64_t a_ns, uint64_t b_ns)
{
	return a_ns != 0 && a_ns < b_ns ? a_ns : b_ns;
}

static enum io_direction direction_of(const struct user_bio *bio)
{
	return bio->type == KERNEL_READ ? IO_READS : IO_WRITES;
}

/* A suspended device counts as waiting. */
static void track_suspend(struct sim_device *device, bool is_suspended, uint64_t at_ns)
{
	is_suspended |= device->helpers && (device->helpers->reloads || device->helpers->plan.suspended);
	if (is_suspended)
		device->suspend_ns = at_ns;
	device->blocked_ns = is_suspended ? earlier(device->blocked_ns, at_ns) : 0;
	device->sampled_ns = at_ns;
}

/* A known limit: the writes of a saturated leg hide up to twice their duration, even if the kernel then holds them. */
static void track_load(struct sim_node *node, unsigned mirror, const struct io_sample *sample, uint64_t at_ns)
{
	struct sim_device *device = &node->devices[mirror];
	uint64_t hidden_ns = 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		struct leg_load *load = &device->loads[leg];
		uint32_t total_ms = sample->legs[leg].queues[IO_WRITES].total_ms;
		uint64_t worked_ns = total_ms > load->total_ms ? 2 * MS * (total_ms - load->total_ms) : 0;

		load->total_ms = total_ms;
		if (sample->mirror.queues[IO_WRITES].in_flight == 0 ||
		    at_ns >= load->saturated_ns + BUSY_GAP_NS)
			load->saturated = 0;
		if (worked_ns > at_ns - device->sampled_ns) {
			load->saturated++;
			load->saturated_ns = at_ns;
		}
		if (load->saturated >= BUSY_SAMPLES)
			hidden_ns = later(hidden_ns, worked_ns);
	}
	for (struct user_bio *bio = node->bios; hidden_ns != 0 && bio < node->bios + SIM_BIOS; bio++)
		if (bio->id && bio->mirror == mirror && bio->type != KERNEL_READ)
			bio->hidden_ns = earlier(bio->hidden_ns + hidden_ns, at_ns - bio->begun_ns);
}

static void take_sample(const struct sim *sim, struct sim_node *node, unsigned mirror, uint64_t at_ns)
{
	const struct sim_device *device = &node->devices[mirror];
	bool at_start = (sim->options.seed + node->id) % 2;
	struct io_sample sample = {.mirror = sample_device(node->kernel, device->number,
							   sim_is_mounted(device) || device->bios, at_start)};

	for (unsigned leg = 0; leg < LEGS; leg++)
		sample.legs[leg] = sample_device(node->kernel, device->legs[leg], true, at_start);
	track_load(node, mirror, &sample, at_ns);
	track_suspend(&node->devices[mirror], sample.mirror.suspended, at_ns);
	core_take_sample(node->core, at_ns, &sim->mirrors[mirror].label.mirror, &sample);
}

/* A known limit: a daemon learns of errors on an inherited table only when it has replaced that table. */
static bool has_inherited_table(const struct sim_node *node, unsigned mirror)
{
	return node->devices[mirror].built_by != node->daemon;
}

static bool lacks_only_leg(struct sim *sim, unsigned node, unsigned mirror)
{
	const struct superblock *label = truth_label(sim, mirror);
	const struct sim_disk *disk = truth_disk(sim, mirror, label->source);

	return leg_set_count(superblock_in_sync(label)) == 1 && disk != NULL && disk_is_broken(disk, node) &&
	       !disk_hangs(sim, disk, node);
}

/* No table shows a failed read from the only leg. But if the whole disk fails, the daemon's own I/O shows that. */
static void track_lost_read(struct sim *sim, struct sim_node *node, unsigned mirror)
{
	struct sim_device *device = &node->devices[mirror];

	if (device->lost_read_ns == 0 ||
	    (device->number >= 0 && sim_is_mounted(device) && lacks_only_leg(sim, node->id, mirror)))
		return;
	(void)excuse_if(sim, EXCUSE_UNREPORTED_READ, sim->now_ns < device->lost_read_ns + NOTICE_NS);
	device->lost_read_ns = 0;
}

static bool must_report_read(struct sim *sim, const struct sim_node *node, unsigned mirror, uint64_t at_ns)
{
	uint64_t read_ns = node->devices[mirror].lost_read_ns;

	return read_ns != 0 &&
	       at_ns >= later(later(read_ns, node->hung_until_ns), watching_since_ns(node)) + NOTICE_NS +
			    3 * slow_legs_lag_ns(sim, mirror, read_ns) &&
	       !excuse_if(sim, EXCUSE_INHERITED_ERROR, has_inherited_table(node, mirror));
}

/* Why the mirror must be reported as failed; NULL if it need not be. */
static const char *find_outage(struct sim *sim, const struct sim_node *node, unsigned mirror, uint64_t at_ns)
{
	uint64_t since_ns = watching_since_ns(node), error_ns = node->devices[mirror].error_ns;

	if (error_ns > since_ns && at_ns >= error_ns + SAMPLED_ERROR_NS &&
	    at_ns < error_ns + IO_OUTAGE_NS - SAMPLED_ERROR_NS && sim_is_mounted(&node->devices[mirror]) &&
	    !excuse_if(sim, EXCUSE_INHERITED_ERROR, has_inherited_table(node, mirror)))
		return "has failed";
	if (must_report_read(sim, node, mirror, at_ns))
		return "has failed to read the only leg";
	for (const struct user_bio *bio = node->bios; bio < node->bios + SIM_BIOS; bio++) {
		uint64_t due_ns = later(bio->visible_ns, since_ns) + IO_OUTAGE_NS;

		if (bio->id && bio->mirror == mirror && at_ns >= due_ns &&
		    !excuse_if(sim, EXCUSE_BUSY_LEG, at_ns < due_ns + bio->hidden_ns))
			return HAS_WAITED;
	}
	return NULL;
}

static struct status_mirror status_of(const struct sim *sim, const struct sim_node *node, unsigned mirror,
				      uint64_t at_ns)
{
	struct core_status *status = core_status_new(node->core, at_ns);
	struct status_mirror found = {.state = MIRROR_JOINING};

	for (size_t i = 0; i < status->mirror_count; i++)
		if (uuid_equal(&status->mirrors[i].mirror, &sim->mirrors[mirror].label.mirror))
			found = status->mirrors[i];
	core_status_free(status);
	return found;
}

/* A write of metadata is followed by a read, and the daemon sees the two as one request. */
static bool lags_into_outage(const struct sim *sim, unsigned mirror, uint64_t at_ns)
{
	return 2 * slow_legs_lag_ns(sim, mirror, sim_before(at_ns, IO_OUTAGE_NS)) + SECOND >= IO_OUTAGE_NS;
}

/* If a hang has held the write, that read only begins when the hang ends. */
static bool has_hung_lately(const struct sim *sim, unsigned node, const struct uuid *disk, uint64_t at_ns)
{
	for (unsigned i = 1; i <= sim_disk_count(sim); i++)
		if (uuid_equal(&sim->disks[i].uuid, disk))
			return sim->disks[i].hung_until_ns >
				   sim_before(at_ns, SECOND + slow_legs_delay_ns(&sim->disks[i], node)) ||
			       (sim->disks[i].was_slow && lags_into_outage(sim, sim->disks[i].mirror, at_ns));
	return true; /* the daemon does not know it yet, or it has been prepared for another use since */
}

/* Even without faults a disk may take several seconds, and other waits can add to that. */
static bool has_long_wait(const struct sim_node *node, unsigned mirror, uint64_t at_ns)
{
	uint64_t earliest_ns = node->devices[mirror].blocked_ns;

	for (const struct user_bio *bio = node->bios; bio < node->bios + SIM_BIOS; bio++)
		if (bio->id && bio->mirror == mirror)
			earliest_ns = earlier(earliest_ns, bio->begun_ns);
	return earliest_ns != 0 && at_ns >= earliest_ns + IO_OUTAGE_NS;
}

static bool group_is_whole(const struct sim *sim)
{
	const struct sim_node *first = NULL;

	for (const struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++) {
		if (node->cluster == CLUSTER_SPARE)
			continue;
		if (first == NULL)
			first = node;
		if (!node->corosync->connected || node->corosync->ring != first->corosync->ring ||
		    node->component != first->component || node->core_view != node->corosync->view)
			return false;
	}
	return first != NULL && corosync_is_quorate(first->corosync) && !first->corosync->ring->broken;
}

/* A node that has closed such a disk gets no error until its next search, and none from a clone in its place. */
static bool a_disk_is_broken(const struct sim *sim)
{
	for (unsigned i = 1; i <= sim_disk_count(sim); i++)
		for (unsigned node = 1; node <= sim->node_count; node++)
			if (disk_is_broken(&sim->disks[i], node))
				return true;
	return sim->incident.stage == INCIDENT_CLONE_SHOWN;
}

/* An activation may have to wait for any node or disk. */
static bool cluster_is_healthy(struct sim *sim, uint64_t since_ns)
{
	for (unsigned node = 1; node <= sim->node_count; node++)
		if (sim->nodes[node].cluster != CLUSTER_SPARE && disturbance_of_node(sim, node, since_ns))
			return false;
	for (unsigned mirror = 0; mirror < sim->mirror_count; mirror++)
		if (slow_legs_lag_ns(sim, mirror, since_ns) > SECOND)
			return false;
	return sim->group_fault_ns < since_ns && sim->broken_disk_ns < since_ns;
}

/*
 * A leg change or a very slow disk also holds up log requests for which no write waits yet. The change puts off the reload, too,
 * without which the kernel keeps failing writes for an error that is over.
 */
static bool is_false_alarm(struct sim *sim, const struct sim_node *node, unsigned mirror,
			   const struct status_mirror *status, uint64_t at_ns)
{
	const struct sim_device *device = &node->devices[mirror];
	uint64_t lately_ns = sim_before(at_ns, IO_OUTAGE_NS);
	/* A node reads the decision after its heartbeat, which is a write and a read. */
	uint64_t reading_ns = 2 * SECOND + 3 * slow_legs_lag_ns(sim, mirror, lately_ns);
	bool is_changing = sim->mirrors[mirror].fault_ns + reading_ns > at_ns ||
			   truth_label(sim, mirror)->proposal.wanted;

	if (status->oldest_wait_ns >= IO_OUTAGE_NS && !has_long_wait(node, mirror, at_ns) &&
	    !lags_into_outage(sim, mirror, at_ns) &&
	    !(kernel_requests_waiting(node->kernel) > 0 &&
	      (is_changing || slow_legs_lag_ns(sim, mirror, lately_ns) > SECOND)))
		return true;
	if (status->state == MIRROR_FAILED && status->oldest_wait_ns < IO_OUTAGE_NS && !status->io_errors)
		return !is_changing && cluster_is_healthy(sim, lately_ns) &&
		       !writers_has_orphan(sim, node->id, mirror) && device->role.deposed_life == 0 &&
		       !(roles_has_one_writer(sim, mirror) && mask_count(roles_writers(sim, mirror)) > 1);
	lately_ns = sim_before(lately_ns, RELOAD_REQUESTS * slow_legs_lag_ns(sim, mirror, lately_ns));
	return status->io_errors && device->error_ns < lately_ns && device->reported_error_ns < lately_ns &&
	       !(is_changing &&
		 disturbance_of_mirror(sim, mirror, node->id, sim_before(device->served_ns, 0)));
}

static bool names_command(const struct status_trouble *trouble)
{
	static const char *const COMMANDS[] = {"mirrorlogctl ", "dmesg",       "dmsetup ",
					       "systemctl ",	"journalctl ", "corosync-quorumtool ",
					       "reboot ",	"lsblk "};

	for (size_t i = 0; i < sizeof(COMMANDS) / sizeof(COMMANDS[0]); i++)
		if (strstr(trouble->help, COMMANDS[i]) != NULL || strstr(trouble->text, COMMANDS[i]) != NULL)
			return true;
	return false;
}

/* The status names the command for corosync or quorum once, for the whole node. */
static bool has_advice(const struct sim_node *node, const struct status_mirror *mirror, uint64_t at_ns)
{
	struct core_status *status;
	bool advises;

	if (names_command(&mirror->trouble))
		return true;
	status = core_status_new(node->core, at_ns);
	advises = names_command(&status->trouble);
	core_status_free(status);
	return advises;
}

static bool stays_wrong(uint64_t *since_ns, bool is_wrong, uint64_t at_ns)
{
	*since_ns = is_wrong ? earlier(*since_ns, at_ns) : 0;
	return is_wrong && at_ns > *since_ns + WRONG_MAX_NS;
}

static void check_status(struct sim *sim, struct sim_node *node, unsigned mirror, uint64_t at_ns)
{
	struct sim_device *device = &node->devices[mirror];
	const char *outage = find_outage(sim, node, mirror, at_ns);
	/* A status is expensive, so the beginning of a false alarm is sought only in some samples. */
	bool is_healthy = !outage && (device->false_alarm_ns != 0 || at_ns % (2 * SECOND) < SECOND / 2) &&
			  !disturbance_of_node(sim, node->id, sim_before(at_ns, IO_OUTAGE_NS));
	struct status_mirror status;
	bool is_reported;

	if (!outage && !is_healthy) {
		device->unreported_ns = device->false_alarm_ns = 0;
		return;
	}
	status = status_of(sim, node, mirror, at_ns);
	is_reported = status.state == MIRROR_FAILED && status.trouble.reason != REASON_NONE;
	if (stays_wrong(&device->unreported_ns, outage && !is_reported, at_ns) ||
	    (outage && outage != HAS_WAITED && !is_reported))
		sim_fail(sim, 8, "node %u: I/O on %s %s, but the status is %s, %s", node->id,
			 sim->mirrors[mirror].name, outage, mirror_state_name(status.state),
			 status_reason_name(status.trouble.reason));
	if (outage == HAS_WAITED && is_reported && !has_advice(node, &status, at_ns))
		sim_fail(sim, 8, "node %u: I/O on %s waits, but the status names no command: %s", node->id,
			 status.name, status.trouble.text);
	if (stays_wrong(&device->false_alarm_ns,
			is_healthy && is_false_alarm(sim, node, mirror, &status, at_ns), at_ns))
		sim_fail(sim, 8, "node %u: false alarm for %s: %s", node->id, status.name,
			 status.trouble.text);
	for (unsigned leg = 0; leg < status.leg_count; leg++)
		if (status.legs[leg].fault == LEG_FAULT_HUNG && at_ns > node->paused_until_ns + SECOND &&
		    at_ns >
			node->hung_until_ns + SECOND + slow_legs_lag_ns(sim, mirror, node->hung_until_ns) &&
		    !has_hung_lately(sim, node->id, &status.legs[leg].disk, at_ns))
			sim_fail(sim, 8, "node %u blames leg %u of %s, which answers", node->id, leg,
				 status.name);
}

void monitoring_advance(struct sim *sim, uint64_t until_ns)
{
	uint64_t at_ns;

	if (!group_is_whole(sim))
		sim->group_fault_ns = until_ns;
	/* A disk can return and fail again between two samples. */
	for (struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++)
		for (unsigned i = 0; i < sim->mirror_count; i++)
			track_lost_read(sim, node, i);
	while (sample_clock_tick(&sim->sample_clock, until_ns, &at_ns)) {
		if (a_disk_is_broken(sim))
			sim->broken_disk_ns = at_ns;
		for (struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++)
			for (unsigned i = 0;
			     i < sim->mirror_count && node->core && node->paused_until_ns < at_ns; i++) {
				take_sample(sim, node, i, at_ns);
				discards_show(sim, node, NULL);
				/* The statistics may count a completion that the users' record does not have yet. */
				if (node->kernel_soon_ns == NEVER)
					check_status(sim, node, i, at_ns);
			}
	}
}

/* The kernel does not say when a leg had its error, or whether a user got it. */
void monitoring_health(struct sim *sim, struct sim_node *node, const struct event *event)
{
	unsigned mirror = sim_mirror_named(sim, event->health.name);

	for (unsigned leg = 0; leg < LEGS; leg++) {
		char letter = event->health.letters.legs[leg];

		if (letter != 0 && letter != 'A')
			node->devices[mirror].reported_error_ns = sim->now_ns;
	}
}

static bool was_read_directly(const struct sim_node *node, const struct kernel_output *out)
{
	struct kernel_device info;

	return out->luid == 0 && !kernel_device_info(node->kernel, out->device, &info) &&
	       info.leg_status[0] == 0;
}

/* A known limit: the kernel does not tell a daemon that the helper of its predecessor is failing the held writes. */
static bool is_failed_by_orphan(const struct sim_node *node, unsigned mirror)
{
	const struct helper *helper = node->devices[mirror].helpers;

	return helper != NULL && helper->plan.fail_held && helper->daemon != node->daemon;
}

/* The kernel keeps no record of a failed discard, or of a failed read that no mirror target has seen. */
static void note_error(struct sim *sim, struct sim_node *node, const struct user_bio *ended,
		       const struct kernel_output *out)
{
	struct sim_device *device = &node->devices[ended->mirror];

	if (ended->type == KERNEL_READ && was_read_directly(node, out))
		device->lost_read_ns = earlier(device->lost_read_ns, sim->now_ns);
	else if (!excuse_if(sim, EXCUSE_UNREPORTED_ERROR,
			    ended->type == KERNEL_DISCARD || is_failed_by_orphan(node, ended->mirror)))
		device->error_ns = sim->now_ns;
}

void monitoring_bio_done(struct sim *sim, struct sim_node *node, const struct user_bio *ended,
			 const struct kernel_output *out)
{
	struct sim_device *device = &node->devices[ended->mirror];
	/* Hazard K20: of the wait before a resume, only 10 s are left to discount from. */
	uint64_t since_ns = later(watching_since_ns(node), sim_before(device->suspend_ns, IO_OUTAGE_NS));

	if (out->bio.error != 0)
		note_error(sim, node, ended, out);
	for (struct user_bio *bio = node->bios; bio < node->bios + SIM_BIOS; bio++)
		if (bio->id && bio->mirror == ended->mirror && direction_of(bio) == direction_of(ended))
			bio->visible_ns = discount_wait(later(bio->visible_ns, since_ns), sim->now_ns,
							sim->now_ns - ended->begun_ns);
}
