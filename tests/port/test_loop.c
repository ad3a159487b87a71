/* SPDX-License-Identifier: GPL-2.0-or-later */
/* main.c and loop.c between fakes of both cores and of all ports, which list their calls. */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/timerfd.h>

#include "daemon/core/external/status.h"
#include "daemon/identity/node_id.h"
#include "daemon/loop.h"
#include "daemon/port/cluster/cluster.h"
#include "daemon/port/cluster/fencing_files.h"
#include "daemon/port/control/control.h"
#include "daemon/port/dm/helper.h"
#include "daemon/port/kernel/keeper.h"
#include "daemon/port/kernel/netlink.h"
#include "daemon/port/system/defaults_file.h"
#include "daemon/port/system/kernel_defects.h"
#include "daemon/port/system/lock_file.h"
#include "daemon/port/system/log.h"
#include "daemon/port/system/process.h"
#include "daemon/port/system/supervisor.h"
#include "daemon/state/state_files.h"
#include "daemon/status/collector.h"
#include "daemon/status/listener_watch.h"
#include "daemon/status/node_options.h"
#include "tests/unit/call_list.h"

enum { TIMER_FD = 900, KMSG_FD };
#define COUNT(array) (sizeof(array) / sizeof(*(array)))
#define ID	     "0123456789abcdef0123456789abcdef"

static struct world {
	const char *unusual; /* the functions that fail or answer yes, and other circumstances */
	struct options options;
	enum options_verdict verdict;
	const char *machine_id;
	int lock_error, pending_signal;
	uint64_t now_s, core_due_ns, external_due_ns, distrust_since_ns;
	unsigned findings, cluster_count;
	struct effects effects; /* of the next step */
	/* What the loop has handed out. */
	struct event_sink sink;
	struct control_source source;
	struct external_host host;
	void (*refused_fn)(void *), (*look_fn)(void *);
	qb_loop_poll_dispatch_fn poll_fns[2];
	qb_loop_signal_dispatch_fn signal_fns[NSIG];
} world;
static struct loop *loop;
static char clusters[2];

static bool is(const char *name)
{
	const char *at = strstr(world.unusual, name);

	return at != nullptr && (at == world.unusual || at[-1] == ' ') &&
	       strchr(" ", at[strlen(name)]) != nullptr;
}

static int tries(const char *name)
{
	return note("%s ", name) && is(name) ? -EIO : 0;
}

static void post(struct event event)
{
	world.sink.post(world.sink.context, &event);
}

/* --- fakes that ignore their arguments --- */

/* The linker takes the fake for the function of that name. The result must fit into a register. */
#define FAKE(name, result)                                                                                   \
	intptr_t fake_##name(void) __asm__(#name);                                                           \
	intptr_t fake_##name(void)                                                                           \
	{                                                                                                    \
		return result;                                                                               \
	}
#define DOES(name)  FAKE(name, tries(#name))
#define ASKS(name)  FAKE(name, is(#name))
#define GIVES(name) FAKE(name, !is(#name))

/* clang-format off */
DOES(abort_handler_install) DOES(admin_command) DOES(cluster_close) DOES(collector_free) DOES(collector_poll)
DOES(control_answer) DOES(control_close) DOES(core_count_discards) DOES(core_free) DOES(core_inspect_devices)
DOES(core_recall_modes) DOES(device_update_name) DOES(disks_close) DOES(disks_open) DOES(disks_perform)
DOES(examiner_free) DOES(examiner_perform) DOES(external_disks_free) DOES(external_disks_new)
DOES(external_disks_perform) DOES(external_free) DOES(fencing_pin) DOES(fencing_unpin) DOES(file_print)
DOES(healer_free) DOES(healer_perform) DOES(health_free) DOES(health_perform) DOES(health_plan_begins)
DOES(health_plan_ended) DOES(incidents_note_refused_table) DOES(incidents_restore) DOES(io_sampler_close)
DOES(io_sampler_open) DOES(json_object_put) DOES(keeper_main) DOES(kept_identity_apply)
DOES(kept_identity_note_owner) DOES(launcher_free) DOES(launcher_new) DOES(listener_watch_acknowledge)
DOES(listener_watch_free) DOES(listener_watch_poll) DOES(log_set_tracing) DOES(log_start) DOES(log_started)
DOES(log_stop) DOES(netlink_listen) DOES(netlink_reply) DOES(open_mirror_hand_over) DOES(process_daemonize)
DOES(process_failed) DOES(process_name_successor) DOES(process_protect) DOES(process_ready)
DOES(process_run_dir_check) DOES(qb_loop_destroy) DOES(qb_loop_stop) DOES(queueing_free)
DOES(queueing_perform) DOES(service_manager_start_watchdog) DOES(service_manager_stop_watchdog)
DOES(service_manager_stopping) DOES(state_files_close) DOES(state_files_open) DOES(state_files_perform)
DOES(state_files_store_json) DOES(table_files_free) DOES(table_files_remove) DOES(table_helper_main)
DOES(tables_free) DOES(tables_hold_reads) DOES(tables_perform) DOES(target_list_free)
DOES(target_list_request) DOES(trace_effect) DOES(trace_event) DOES(trace_free) DOES(trace_tick)
DOES(trace_votes) DOES(verifier_add_json) DOES(verifier_command) DOES(verifier_free) DOES(verifier_run_ended)
DOES(wakes_free) DOES(wakes_request) DOES(__wrap_umask) ASKS(cluster_has_two_node)
ASKS(cluster_lacks_daemon_of) ASKS(collector_incidents) ASKS(collector_json) ASKS(collector_new)
ASKS(collector_status) ASKS(core_distrust_is_stored) ASKS(core_hand_over_is_pending)
ASKS(device_has_reads_in_flight) ASKS(device_has_writes_in_flight) ASKS(device_preloaded_legs)
ASKS(device_read_letters) ASKS(device_resolve) ASKS(disks_daemon) ASKS(examiner_new) ASKS(external_owns)
ASKS(external_table_count) ASKS(healer_new) ASKS(health_new) ASKS(incidents_json) ASKS(incidents_take_change)
ASKS(inspect_devices) ASKS(inspect_discards) ASKS(invariants_are_checked) ASKS(kernel_defect_warning)
ASKS(netlink_inode) ASKS(netlink_missed_requests) ASKS(open_mirrors_exist) ASKS(process_standard_fds_fill)
ASKS(queueing_new) ASKS(state_files_incidents_are_due) ASKS(table_files_create) ASKS(table_files_new)
ASKS(tables_new) ASKS(target_list_new) ASKS(verifier_new) ASKS(wakes_new) ASKS(__wrap_geteuid)
GIVES(abort_limit_admit) GIVES(core_new) GIVES(core_recall_record) GIVES(core_serves) GIVES(qb_loop_create)
GIVES(trace_new)
FAKE(__assert_fail, (abort(), 0)) FAKE(table_files_load, (intptr_t)malloc(1))
FAKE(target_list_parse, (intptr_t)malloc(1))

/* --- the others --- */

void *port_alloc(size_t size_bytes) { return calloc(1, size_bytes); }
uint64_t core_deadline_ns(const struct core *) { return world.core_due_ns; }
uint64_t external_deadline_ns(const struct external *) { return world.external_due_ns; }
struct status_options core_options(const struct core *) { return (struct status_options){}; }
struct node_options_text node_options_text(struct status_options)
{ return (struct node_options_text){"options"}; }
struct leg_namer collector_leg_namer(const struct collector *) { return (struct leg_namer){}; }
const char *options_cluster_name(enum cluster_kind cluster)
{ return cluster == CLUSTER_NONE ? "none" : "corosync"; }
const char *options_help(void) { return "help"; }
enum options_verdict options_parse(int, char *[], struct options *ret)
{ *ret = world.options; return world.verdict; }
void core_status_free(struct core_status *status) { free(status); }
void external_status_free(struct external_status *status) { free(status); }
void core_hand_over(const struct core *, hand_over_fn *each, void *context)
{ each(context, nullptr, (struct handover_note){}); }
struct external *external_new(const struct external_config *, const struct external_host *host)
{ world.host = *host; return nullptr; }
void cluster_perform(struct cluster *cluster, const struct effect *)
{ note("cluster%d ", (int)((char *)cluster - clusters)); }
int netlink_open(const struct port_config *, uint32_t, struct netlink **) { return tries(__func__); }
void netlink_close(struct netlink *, bool keeps) { note("netlink_close(%s) ", keeps ? "keep" : ""); }
bool netlink_catch_up(struct netlink *) { post((struct event){.type = EVENT_TABLES}); return !is(__func__); }
struct listener_watch *listener_watch_new(const struct listener_watch_config *config)
{ note("listener_watch_new(%d) ", config->kernel_log_fd); return (void *)&world; }
void node_id_find(struct node_id_search *search)
{ if (!is("no_id_yet")) search->done_fn(search->context, tries(__func__), 3); }
bool fencing_is_pinned(const char *, enum fence_lock, enum fencing *ret)
{ *ret = is(__func__) ? FENCING_ASSUME : *ret; return is(__func__); }
int lock_file_take(const char *path, int *, pid_t *ret_holder)
{ *ret_holder = 5; return strstr(path, "net") ? world.lock_error : 0; }
void log_record(const char *path) { note("log_record(%s) ", path); }
void process_become(const char *path, char *[], const char *)
{ note("process_become(%s) ", path); errno = ENOENT; }
int supervisor_run(struct supervised *daemon)
{ daemon->was_stopped = is("stopped"); return daemon->run_fn(daemon->context); }
void defaults_file_check(const char *, defaults_fault_fn *fault_fn, void *context)
{ fault_fn(context, 1, "defaults"); }
char *defaults_file_get(const char *, const char *) { return strdup("a b'c"); }
char *defaults_file_take_word(char **rest) { return strsep(rest, " "); }
int32_t qb_loop_poll_del(qb_loop_t *, int32_t fd) { return !note("poll_del(%d) ", fd); }
int32_t qb_loop_timer_add(qb_loop_t *, enum qb_loop_priority, uint64_t, void *, qb_loop_timer_dispatch_fn fn, qb_loop_timer_handle *)
{ world.look_fn = fn; return 0; }
void qb_loop_run(qb_loop_t *)
{ if (note("run ") && world.pending_signal) world.signal_fns[world.pending_signal](world.pending_signal,
  world.sink.context); }
WRAP(int, clock_gettime, clockid_t, struct timespec *ret)
{ *ret = (struct timespec){.tv_sec = (time_t)world.now_s}; return 0; }
WRAP(int, timerfd_create, int, int) { errno = EMFILE; return is("timerfd_create") ? -1 : TIMER_FD; }
WRAP(int, timerfd_settime, int, int, const struct itimerspec *to, struct itimerspec *)
{ return !note("timer(%ld) ", (long)to->it_value.tv_nsec); }
WRAP(int, open64, const char *path, int flags, int mode)
{ errno = EPERM; return strcmp(path, "/dev/kmsg") != 0 ? __real_open64(path, flags, mode) : is("kmsg") ? -1 :
  KMSG_FD; }
WRAP(int, close, int fd) { return fd >= 0 && fd < TIMER_FD ? __real_close(fd) : !note("close(%d) ", fd); }
WRAP(ssize_t, read, int fd, void *data, size_t size)
{ return fd != TIMER_FD ? __real_read(fd, data, size) : is("read") ? -1 : (ssize_t)size; }
WRAP(sighandler_t, signal, int number, sighandler_t handler)
{ note("%s(%s) ", handler == SIG_IGN ? "ignore" : "handle", sigabbrev_np(number)); return SIG_DFL; }
WRAP(int, stat64, const char *, struct stat *ret) { ret->st_ino = 7; return 0; }
WRAP(int, unlink, const char *path) { return !note("unlink(%s) ", path); }
WRAP(ssize_t, readlink, const char *, char *ret, size_t) { return sprintf(ret, "/program"); }
WRAP(ssize_t, getrandom, void *, size_t size, unsigned) { return is("getrandom") ? -1 : (ssize_t)size; }
WRAP(int, execv, const char *path, char **) { note("execv(%s) ", path); errno = ENOENT; return -1; }
WRAP(int, fclose, FILE *file) { note("fclose "); return __real_fclose(file); }
WRAP(int, main, int, char **) { return run_registered_tests(); }
/* clang-format on */

WRAP(FILE *, fopen64, const char *path, const char *mode)
{
	const char *text = strcmp(path, "/etc/machine-id") == 0 ? world.machine_id
			   : is("boot_id")			? "x"
								: ID "\n";

	if (strstr(path, "machine-id") == nullptr && strstr(path, "boot_id") == nullptr)
		return __real_fopen64(path, mode);
	errno = ENOMEM;
	return text == nullptr ? nullptr : fmemopen((void *)text, strlen(text), "r");
}

void log_write(int priority, const char *format, ...)
{
	va_list arguments;
	char text[512];

	va_start(arguments, format);
	(void)vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	note("<%d %.60s> ", priority,
	     strstr(text, MIRRORLOGD_VERSION) == nullptr ? text
	     : priority == LOG_DEBUG			 ? "started"
							 : strstr(text, "serves"));
}

int32_t qb_loop_poll_add(qb_loop_t *, enum qb_loop_priority, int32_t fd, int32_t, void *,
			 qb_loop_poll_dispatch_fn fn)
{
	world.poll_fns[fd - TIMER_FD] = fn;
	return tries("poll_add");
}

int32_t qb_loop_signal_add(qb_loop_t *, enum qb_loop_priority, int32_t number, void *,
			   qb_loop_signal_dispatch_fn fn, qb_loop_signal_handle *)
{
	world.signal_fns[number] = fn;
	return tries(sigabbrev_np(number));
}

int control_open(const struct port_config *config, const struct control_source *source, struct control **)
{
	world.sink = config->sink;
	world.source = *source;
	note("%s", config->has_two_node_fn != nullptr ? "two_node " : "");
	return tries(__func__);
}

int cluster_open(const struct port_config *, const struct cluster_config *config,
		 struct cluster **ret_cluster)
{
	world.refused_fn = config->refused_fn;
	*ret_cluster = (struct cluster *)&clusters[config->managed != nullptr];
	return tries(config->managed != nullptr ? "external_cluster_open" : __func__);
}

struct stored_state *state_files_load(struct state_files *, bool)
{
	struct stored_state *state = calloc(1, sizeof(*state));

	state->record_count = state->node_count = 1;
	state->omitted_count = is("omitted");
	state->debts = malloc(sizeof(*state->debts));
	return state;
}

struct kernel_defects kernel_defects_find(void)
{
	return (struct kernel_defects){
	    {[DEFECT_HUNG_TASK] = "hung", [DEFECT_TOO_OLD] = is("old") ? "old" : nullptr}};
}

bool listener_watch_check(struct listener_watch *, uint64_t, struct distrust *ret_distrust)
{
	*ret_distrust = (struct distrust){.since_ns = world.distrust_since_ns};
	if (world.findings == 0)
		return false;
	world.findings--;
	return true;
}

struct core_status *core_status_new(const struct core *, uint64_t)
{
	static struct status_mirror mirror = {.name = "m"};
	struct core_status *status = malloc(sizeof(*status));

	*status = (struct core_status){.mirrors = &mirror, .mirror_count = is("mirror")};
	return status;
}

struct external_status *external_status_new(const struct external *, uint64_t)
{
	static struct external_table_status table;
	static struct external_log_status log = {.tables = &table, .table_count = 1};
	struct external_status *status = malloc(sizeof(*status));

	*status = (struct external_status){.logs = &log, .log_count = 1};
	return status;
}

static void note_event(const char *core, const struct event *event)
{
	static const char *const names[] = {[EVENT_START] = "start",
					    [EVENT_EXIT] = "exit",
					    [EVENT_TIMER] = "timer",
					    [EVENT_STOPPING] = "stopping"};

	if (event->type == EVENT_DISTRUST)
		note("%s(distrust %d) ", core, (int)event->distrust.since_ns);
	else
		note("%s(%s) ", core,
		     event->type < COUNT(names) && names[event->type] != nullptr ? names[event->type] : "");
}

void external_step(struct external *, const struct event *event)
{
	note_event("external", event);
}

void core_step(struct core *, const struct event *event, struct effects *ret_effects)
{
	note_event("core", event);
	*ret_effects = world.effects;
	world.effects.count = 0;
}

/* --- the loop --- */

/* Does the action in those circumstances, and compares the calls. */
#define STEP(circumstances, action, expected)                                                                \
	(world.unusual = (circumstances), calls[0] = '\0', (void)(action), assert_calls(expected))
#define POST(...)      post((struct event){.type = __VA_ARGS__})
#define SIGNAL(number) world.signal_fns[number](number, loop)

static int reset(void **)
{
	world = (struct world){.unusual = "",
			       .machine_id = ID,
			       .now_s = 10,
			       .core_due_ns = UINT64_MAX,
			       .external_due_ns = UINT64_MAX,
			       .options = {.pid_file = "/pid",
					   .run_dir = "/run",
					   .state_dir = "/state",
					   .error = "wrong"}};
	calls[0] = '\0';
	return 0;
}
TEST_SETUP(reset);

/* Replaces a frequent part of the list by a name. */
static void shorten(const char *part, const char *name)
{
	char *at = strstr(calls, part);

	if (at != nullptr)
		memmove(mempcpy(at, name, strlen(name)), at + strlen(part), strlen(at + strlen(part)) + 1);
}

static void shorten_close(void)
{
	shorten("cluster_close external_disks_free examiner_free wakes_free target_list_free verifier_free "
		"external_free table_files_free ",
		"CLOSE_EXTERNAL ");
	shorten(
	    "healer_free control_close cluster_close health_free queueing_free tables_free launcher_free ",
	    "CLOSE_PORTS ");
	shorten("listener_watch_free io_sampler_close CLOSE_EXTERNAL netlink_close() CLOSE_PORTS "
		"state_files_close disks_close ",
		"CLOSE ");
	shorten("poll_del(900) close(900) trace_free core_free collector_free qb_loop_destroy ", "FREE ");
}

static void close_loop(void)
{
	loop_close(loop);
	shorten_close();
}

static int open_loop(void)
{
	int error = loop_open(&world.options,
			      &(struct core_config){.alone = world.options.cluster == CLUSTER_NONE}, &loop);

	shorten_close();
	return error;
}

static void start(void)
{
	assert_int_equal(open_loop(), 0);
	assert_int_equal(loop_run(loop), LOOP_STOPPED);
	POST(EVENT_STANDING);
}

static void perform(enum effect_type type)
{
	world.effects = (struct effects){&(struct effect){.type = type}, 1};
	POST(EVENT_TIMER);
	shorten("core_inspect_devices core_count_discards core(timer) ", "");
}

TEST(loop_opens_and_closes_the_ports_in_order)
{
	STEP("", open_loop(),
	     "launcher_new poll_add ignore(PIPE) TERM INT HUP two_node control_open netlink_open ");
	STEP("", assert_false(world.source.lacks_daemon(loop, 1)), "");
	STEP("omitted core_recall_record", loop_run(loop),
	     "service_manager_start_watchdog node_id_find kept_identity_apply trace_free log_set_tracing "
	     "disks_open state_files_open <4 /state/ is ignored: the node ID or machine ID has changed, o> "
	     "<4 /state has records of too many mirrors, so the oldest 1 are > core_recall_modes "
	     "incidents_restore json_object_put json_object_put cluster_open external_disks_new "
	     "external_cluster_open listener_watch_poll collector_poll run service_manager_stop_watchdog ");
	STEP("", world.source.external_command(loop, nullptr, nullptr), "admin_command ");
	STEP("old", POST(EVENT_STANDING),
	     "core_inspect_devices core_count_discards core() file_print external(start) poll_add "
	     "listener_watch_new(901) io_sampler_open netlink_listen <5 serves: node 3, cluster corosync, "
	     "fencing dlm; options> <6 hung> <4 old> ");
	STEP("mirror external_table_count core_distrust_is_stored state_files_incidents_are_due",
	     close_loop(),
	     "<4 mirror m stays active: its writes wait until mirrorlogd runs> open_mirror_hand_over <4 1 "
	     "external table stays loaded: I/O waits until mirrorlogd ru> listener_watch_acknowledge "
	     "poll_del(901) listener_watch_free io_sampler_close external(exit) CLOSE_EXTERNAL "
	     "netlink_close(keep) CLOSE_PORTS state_files_store_json state_files_close disks_close FREE ");
	STEP("", loop_close(nullptr), "");
}

TEST(loop_reports_each_failure_of_its_start_and_goes_no_further)
{
	static const char *const OPENING[][2] =
	    {{"qb_loop_create", "launcher_new <3 event loop: Cannot allocate memory> CLOSE trace_free "
				"core_free collector_free "},
	     {"timerfd_create", "launcher_new <3 timer: Too many open files> CLOSE trace_free core_free "
				"collector_free qb_loop_destroy "},
	     {"TERM", "launcher_new poll_add ignore(PIPE) TERM <3 signals: Input/output error> CLOSE FREE "},
	     {"INT",
	      "launcher_new poll_add ignore(PIPE) TERM INT <3 signals: Input/output error> CLOSE FREE "},
	     {"control_open", "launcher_new poll_add ignore(PIPE) TERM INT HUP two_node control_open <3 "
			      "control socket: Input/output error> CLOSE FREE "},
	     {"netlink_open",
	      "launcher_new poll_add ignore(PIPE) TERM INT HUP two_node control_open netlink_open <3 socket "
	      "for requests of the kernel: Input/output error> CLOSE FREE "}};
	static const char *const STARTING[] = {"node_id_find",	       "kept_identity_apply",
					       "disks_open",	       "state_files_open",
					       "cluster_open",	       "external_disks_new",
					       "external_cluster_open"};
	static const char *const SERVING[][2] = {
	    {"kmsg io_sampler_open",
	     "core_inspect_devices core_count_discards core() file_print external(start) <4 cannot read "
	     "/dev/kmsg: Operation not permitted. Log requests> listener_watch_new(-1) io_sampler_open <3 "
	     "cannot sample I/O statistics: Input/output error. The status> netlink_listen <5 serves: node "
	     "3, cluster corosync, fencing dlm; options> <6 hung> listener_watch_free io_sampler_close "
	     "external(exit) CLOSE_EXTERNAL netlink_close() CLOSE_PORTS state_files_close disks_close FREE "},
	    {"poll_add netlink_listen",
	     "core_inspect_devices core_count_discards core() file_print external(start) poll_add <4 cannot "
	     "read /dev/kmsg: Input/output error. Log requests that> close(901) listener_watch_new(-1) "
	     "io_sampler_open netlink_listen <3 cannot listen to the kernel: Input/output error> "
	     "qb_loop_stop listener_watch_free io_sampler_close external(exit) CLOSE_EXTERNAL "
	     "netlink_close() CLOSE_PORTS state_files_close disks_close FREE "}};

	for (size_t i = 0; i < COUNT(OPENING); i++)
		STEP(OPENING[i][0], assert_int_not_equal(open_loop(), 0), OPENING[i][1]);
	for (size_t i = 0; i < COUNT(STARTING); i++) {
		world.unusual = STARTING[i];
		assert_int_equal(open_loop(), 0);
		assert_int_equal(loop_run(loop), LOOP_GAVE_UP);
		assert_string_equal(strstr(calls, STARTING[i]) + strlen(STARTING[i]),
				    " <3 cannot start: Input/output error> qb_loop_stop listener_watch_poll "
				    "collector_poll service_manager_stop_watchdog ");
		STEP("cluster_lacks_daemon_of", assert_int_equal(world.source.lacks_daemon(loop, 1), i == 6),
		     "");
		STEP("mirror external_table_count core_distrust_is_stored", close_loop(), "CLOSE FREE ");
	}
	STEP("core_new", (open_loop(), calls[0] = '\0', loop_run(loop), close_loop()),
	     "service_manager_start_watchdog node_id_find kept_identity_apply <3 cannot start: Cannot "
	     "allocate memory> qb_loop_stop listener_watch_poll collector_poll service_manager_stop_watchdog "
	     "CLOSE FREE ");
	for (size_t i = 0; i < COUNT(SERVING); i++) {
		STEP("", (open_loop(), loop_run(loop), calls[0] = '\0'), "");
		STEP(SERVING[i][0], (POST(EVENT_STANDING), close_loop()), SERVING[i][1]);
	}
}

TEST(fake_kernel_hides_the_devices_and_the_defects_of_the_host)
{
	for (unsigned fakes_disks = 0; fakes_disks <= 1; fakes_disks++) {
		world.options.disks_dir = fakes_disks ? "/disks" : nullptr;
		world.options.table_helper = fakes_disks ? nullptr : "/helper";
		world.options.netlink_peer = 1;
		world.options.cluster = CLUSTER_NONE;
		STEP("", open_loop(),
		     fakes_disks
			 ? "launcher_new poll_add ignore(PIPE) TERM INT HUP control_open netlink_open "
			 : "poll_add ignore(PIPE) TERM INT HUP control_open netlink_open ");
		(void)loop_run(loop);
		STEP("", (POST(EVENT_STANDING), POST(EVENT_FENCE_HELD), close_loop()),
		     "core() file_print external(start) netlink_listen <5 serves: node 3, cluster none, "
		     "fencing not needed; options> core() CLOSE FREE ");
	}
}

TEST(each_event_reaches_its_core_and_each_effect_its_port)
{
	start();
	STEP("", (POST(EVENT_DEBT), POST(EVENT_DEBT_FOUND), POST(EVENT_KERNEL)),
	     "external() external() core_inspect_devices core_count_discards core() ");
	STEP("external_owns", POST(EVENT_KERNEL), "external() ");
	STEP("core_serves", (POST(EVENT_KERNEL), POST(EVENT_FENCE_HELD)),
	     "external() core_inspect_devices core_count_discards fencing_pin core() ");
	STEP("", (POST(EVENT_COMMAND), POST(EVENT_COMMAND, .command.type = CONTROL_VERIFY_LOG)),
	     "core_inspect_devices core_count_discards core() device_update_name verifier_command ");
	STEP("", POST(EVENT_HEALTH, .command.type = CONTROL_VERIFY_LOG),
	     "core_inspect_devices core_count_discards core() ");
	for (enum effect_type type = 0; type <= EFFECT_TABLE_IO; type++)
		if (type != EFFECT_LOG)
			perform(type);
	assert_calls("netlink_reply cluster0 cluster0 fencing_unpin cluster0 cluster0 cluster0 disks_perform "
		     "disks_perform kept_identity_note_owner state_files_perform disks_perform disks_perform "
		     "disks_perform disks_perform disks_perform health_plan_begins tables_perform "
		     "tables_perform tables_hold_reads health_perform queueing_perform cluster0 "
		     "healer_perform healer_perform disks_perform disks_perform control_answer "
		     "target_list_request wakes_request state_files_perform table_files_remove "
		     "state_files_perform external_disks_perform examiner_perform external_disks_perform ");
	STEP("", world.host.perform(loop, &(struct effect){.type = EFFECT_FENCE_RELEASE}),
	     "fencing_unpin cluster1 ");
	STEP("",
	     world.host.perform(loop, &(struct effect){.type = EFFECT_LOG,
						       .log = {.priority = LOG_INFO, .text = "text"}}),
	     "<6 text> ");
	STEP("", (world.host.table_refused(loop, "", ""), world.host.verify_ended(loop, nullptr)),
	     "incidents_note_refused_table verifier_run_ended ");
	STEP("",
	     (world.source.status_json(loop, nullptr, 0), assert_false(world.source.lacks_daemon(loop, 1))),
	     "verifier_add_json ");
	STEP("incidents_take_change", world.look_fn(loop),
	     "listener_watch_poll collector_poll state_files_store_json ");
	STEP("",
	     (assert_true(world.source.set_trace(loop, true)),
	      assert_false(world.source.set_trace(loop, true))),
	     "log_set_tracing log_set_tracing ");
	STEP("", (perform(EFFECT_REPLY), POST(EVENT_DEBT), world.look_fn(loop)),
	     "core_inspect_devices core_count_discards trace_event core(timer) trace_votes trace_effect "
	     "netlink_reply trace_event external() listener_watch_poll collector_poll device_update_name "
	     "trace_tick ");
	STEP("", assert_true(world.source.set_trace(loop, false)), "trace_free log_set_tracing ");
	close_loop();
}

/* The timer's argument is a deadline in nanoseconds. */
TEST(timer_is_set_only_for_an_earlier_deadline)
{
	start();
	STEP("", (world.core_due_ns = 9, POST(EVENT_HEALTH), POST(EVENT_HEALTH)),
	     "core_inspect_devices core_count_discards core() timer(9) core_inspect_devices "
	     "core_count_discards core() ");
	STEP("", (world.external_due_ns = 8, POST(EVENT_DEBT)), "external() timer(8) ");
	STEP("", (world.external_due_ns = 7, world.source.external_command(loop, nullptr, nullptr)),
	     "device_update_name admin_command timer(7) ");
	STEP("", (world.external_due_ns = 0, POST(EVENT_COMMAND, .command.type = CONTROL_VERIFY_LOG)),
	     "device_update_name verifier_command timer(1) ");
	STEP("read", world.poll_fns[0](TIMER_FD, 0, loop), "");
	STEP("", world.poll_fns[0](TIMER_FD, 0, loop),
	     "core_inspect_devices core_count_discards core(timer) timer(9) external(timer) timer(1) ");
	world.now_s = 0;
	STEP("", (world.external_due_ns = 5, world.poll_fns[0](TIMER_FD, 0, loop)), "timer(9) timer(5) ");
	close_loop();
}

/* Hazard K21. netlink_catch_up() ends a table here. */
TEST(failed_requests_are_known_before_a_table_ends)
{
	STEP("", (open_loop(), loop_run(loop), world.findings = 1, calls[0] = '\0', POST(EVENT_STANDING)),
	     "core_inspect_devices core_count_discards core() file_print external(start) poll_add "
	     "listener_watch_new(901) external(distrust 0) core_inspect_devices core_count_discards "
	     "core(distrust 0) io_sampler_open netlink_listen <5 serves: node 3, cluster corosync, fencing "
	     "dlm; options> <6 hung> ");
	world.distrust_since_ns = 4;
	STEP("", (world.findings = 1, world.poll_fns[1](KMSG_FD, 0, loop)),
	     "external(distrust 0) core_inspect_devices core_count_discards core(distrust 0) "
	     "health_plan_ended core_inspect_devices core_count_discards core() external(distrust 4) "
	     "core_inspect_devices core_count_discards core(distrust 4) ");
	STEP("netlink_catch_up core_distrust_is_stored", (world.findings = 1, world.look_fn(loop)),
	     "listener_watch_poll external(distrust 0) core_inspect_devices core_count_discards "
	     "core(distrust 0) health_plan_ended core_inspect_devices core_count_discards core() "
	     "external(distrust 0) core_inspect_devices core_count_discards core(distrust 0) "
	     "listener_watch_acknowledge collector_poll ");
	for (unsigned type = 0; type < 2 * 20; type++) {
		world.findings = 1;
		POST(type < 20 ? EVENT_KERNEL : EVENT_HEALTH, .kernel.type = type % 20);
		assert_int_equal(strstr(calls, "core(distrust 0)") != nullptr,
				 type == ULOG_POSTSUSPEND || type == ULOG_DTR);
		calls[0] = '\0';
	}
	close_loop();
}

TEST(signal_ends_the_loop_when_the_mirrors_can_be_handed_over_or_after_a_second)
{
	start();
	STEP("core_hand_over_is_pending", (SIGNAL(SIGHUP), SIGNAL(SIGHUP), world.look_fn(loop)),
	     "<5 reloading: re-executing the installed binary> core_inspect_devices core_count_discards "
	     "core(stopping) listener_watch_poll collector_poll ");
	STEP("", POST(EVENT_HEALTH), "core_inspect_devices core_count_discards core() qb_loop_stop ");
	STEP("core_hand_over_is_pending", (world.now_s++, world.look_fn(loop)),
	     "listener_watch_poll collector_poll qb_loop_stop ");
	STEP("mirror external_table_count", close_loop(),
	     "open_mirror_hand_over poll_del(901) listener_watch_free io_sampler_close external(exit) "
	     "CLOSE_EXTERNAL netlink_close(keep) CLOSE_PORTS state_files_close disks_close FREE ");
	start();
	STEP("core_hand_over_is_pending", (SIGNAL(SIGHUP), calls[0] = '\0', world.now_s++, SIGNAL(SIGINT)),
	     "<5 stopping (Interrupt)> service_manager_stopping core_inspect_devices core_count_discards "
	     "core(stopping) qb_loop_stop qb_loop_stop ");
	STEP("mirror", close_loop(),
	     "<4 mirror m stays active: its writes wait until mirrorlogd runs> open_mirror_hand_over "
	     "poll_del(901) listener_watch_free io_sampler_close external(exit) CLOSE_EXTERNAL "
	     "netlink_close(keep) CLOSE_PORTS state_files_close disks_close FREE ");
	start();
	STEP("mirror", (world.refused_fn(loop), SIGNAL(SIGTERM), close_loop()),
	     "qb_loop_stop <5 stopping (Terminated)> service_manager_stopping core_inspect_devices "
	     "core_count_discards core(stopping) qb_loop_stop qb_loop_stop <4 mirror m stays active: its "
	     "writes wait until mirrorlogd runs> poll_del(901) listener_watch_free io_sampler_close "
	     "external(exit) CLOSE_EXTERNAL netlink_close(keep) CLOSE_PORTS state_files_close disks_close "
	     "FREE ");
	STEP("no_id_yet core_hand_over_is_pending",
	     (open_loop(), loop_run(loop), calls[0] = '\0', SIGNAL(SIGTERM), close_loop()),
	     "<5 stopping (Terminated)> service_manager_stopping qb_loop_stop CLOSE FREE ");
}

/* --- main() --- */

static ssize_t note_output(void *stream, const char *text, size_t size)
{
	return is(stream) ? 0 : note("%.*s", (int)size, text) * (ssize_t)size;
}

static void run(const char *name)
{
	FILE *const streams[] = {stdout, stderr};
	const cookie_io_functions_t functions = {.write = note_output};
	char *first, *last;
	int status;

	stdout = fopencookie((char *)"stdout", "w", functions);
	stderr = fopencookie((char *)"stderr", "w", functions);
	(void)setvbuf(stderr, nullptr, _IONBF, 0);
	(void)(is("service") ? setenv("NOTIFY_SOCKET", "", 1) : unsetenv("NOTIFY_SOCKET"));
	status = __real_main(name != nullptr, (char *[]){(char *)name, nullptr});
	(void)(__real_fclose(stdout) + __real_fclose(stderr));
	stdout = streams[0];
	stderr = streams[1];
	note("= %d", status);
	first = strstr(calls, "service_manager_start_watchdog");
	last = strstr(calls, "qb_loop_destroy");
	if (first != nullptr && last != nullptr)
		memmove(mempcpy(first, "LOOP", 4), last + strlen("qb_loop_destroy"),
			strlen(last) - strlen("qb_loop_destroy") + 1);
	shorten_close();
	shorten("ignore(HUP) ignore(USR1) __wrap_umask ", "BEGIN ");
	shorten("process_run_dir_check log_record(/run/recorder) <4 defaults> process_protect "
		"abort_handler_install ",
		"PROTECT ");
	shorten("launcher_new poll_add ignore(PIPE) TERM INT HUP two_node control_open netlink_open ",
		"OPEN ");
	shorten("unlink(/run/mirrorlogd-net-7.lock) unlink(/run/lock) unlink(/pid) ", "UNLOCK ");
}

TEST(main_runs_what_its_name_and_options_ask_for)
{
	STEP("", (run(HELPER_NAME), run(KEEPER_NAME)), "table_helper_main = 0keeper_main = 0");
	STEP("", (world.verdict = OPTIONS_HELP, run(nullptr)), "ignore(HUP) ignore(USR1) help= 0");
	STEP("", (world.verdict = OPTIONS_ECHO, run("d")), "ignore(HUP) ignore(USR1) 'a' 'b'\\''c' \n= 0");
	STEP("stdout", run("d"), "ignore(HUP) ignore(USR1) = 1");
	STEP("", (world.verdict = OPTIONS_ERROR, run("d")),
	     "ignore(HUP) ignore(USR1) mirrorlogd: wrong\nTry `mirrorlogd --help'.\nmirrorlogd: defaults\n= "
	     "2");
	STEP("", (world.verdict = OPTIONS_VERSION, run("d")),
	     "ignore(HUP) ignore(USR1) mirrorlogd " MIRRORLOGD_VERSION "\n= 0");
	world.verdict = OPTIONS_RUN;
	STEP("", run("d"),
	     "BEGIN process_daemonize log_start PROTECT fclose fclose OPEN <7 started> log_started "
	     "process_ready LOOP UNLOCK log_stop = 0");
	world.options.foreground = true;
	STEP("fencing_is_pinned service", run("d"),
	     "BEGIN log_start PROTECT <4 --fencing=assume stays in effect, because mirrors were activ> "
	     "fclose fclose OPEN <7 started> <4 --fencing=assume: every node that leaves corosync is "
	     "assumed> log_started process_ready LOOP UNLOCK log_stop = 0");
	world.pending_signal = SIGHUP;
	STEP("", run("d"),
	     "BEGIN log_start PROTECT fclose fclose OPEN <7 started> log_started process_ready LOOP log_stop "
	     "ignore(HUP) process_become(/program) log_start <3 cannot run /program: No such file or "
	     "directory> process_failed log_stop = 1");
	STEP("service", run("d"),
	     "BEGIN log_start PROTECT fclose fclose OPEN <7 started> log_started process_ready LOOP log_stop "
	     "process_name_successor execv(/program) mirrorlogd: cannot run /program: No such file or "
	     "directory\n= 1");
	STEP("service stopped", run("d"),
	     "BEGIN log_start PROTECT fclose fclose OPEN <7 started> log_started process_ready LOOP log_stop "
	     "process_name_successor = 0");
	world.pending_signal = 0;
	world.options.cluster = CLUSTER_NONE;
	STEP("fencing_is_pinned", run("d"),
	     "BEGIN log_start PROTECT fclose fclose launcher_new poll_add ignore(PIPE) TERM INT HUP "
	     "control_open netlink_open <7 started> log_started process_ready LOOP UNLOCK log_stop = 0");
	STEP("", (world.options.fencing = FENCING_ASSUME, run("d")),
	     "BEGIN log_start PROTECT fclose fclose launcher_new poll_add ignore(PIPE) TERM INT HUP "
	     "control_open netlink_open <7 started> log_started process_ready LOOP UNLOCK log_stop = 0");
}

TEST(main_ends_at_the_first_failure_and_says_whether_a_restart_can_help)
{
	static const char *const FAILURES[][2] =
	    {{"process_standard_fds_fill", "ignore(HUP) ignore(USR1) = 1"},
	     {"__wrap_geteuid", "ignore(HUP) ignore(USR1) mirrorlogd: only root can answer the kernel\n= 2"},
	     {"process_daemonize",
	      "BEGIN process_daemonize mirrorlogd: cannot go to the background: Input/output error\n= 1"},
	     {"log_start", "BEGIN process_daemonize log_start = 1"},
	     {"log_start service", "BEGIN log_start = 1"},
	     {"process_run_dir_check", "BEGIN process_daemonize log_start process_run_dir_check <3 run "
				       "directory /run: Input/output error> process_failed log_stop = 2"},
	     {"abort_limit_admit",
	      "BEGIN process_daemonize log_start PROTECT UNLOCK process_failed log_stop = 2"},
	     {"boot_id getrandom",
	      "BEGIN process_daemonize log_start PROTECT fclose fclose <3 the kernel gives no boot id and no "
	      "random number: Bad messag> UNLOCK process_failed log_stop = 2"},
	     {"getrandom", "BEGIN process_daemonize log_start PROTECT fclose fclose <3 the kernel gives no "
			   "boot id and no random number: Input/outp> UNLOCK process_failed log_stop = 2"},
	     {"netlink_open",
	      "BEGIN process_daemonize log_start PROTECT fclose fclose OPEN <3 socket for requests of the "
	      "kernel: Input/output error> CLOSE FREE UNLOCK process_failed log_stop = 1"}};

	for (size_t i = 0; i < COUNT(FAILURES); i++)
		STEP(FAILURES[i][0], run("d"), FAILURES[i][1]);
	STEP("", (world.machine_id = nullptr, run("d")),
	     "BEGIN process_daemonize log_start PROTECT <3 /etc/machine-id: Cannot allocate memory. Run "
	     "systemd-machine> UNLOCK process_failed log_stop = 1");
	STEP("", (world.machine_id = ID "x", run("d")),
	     "BEGIN process_daemonize log_start PROTECT fclose <3 /etc/machine-id: there is no machine id in "
	     "it. Run systemd-m> UNLOCK process_failed log_stop = 2");
	STEP("", (world.machine_id = "abc\n", run("d")),
	     "BEGIN process_daemonize log_start PROTECT fclose <3 /etc/machine-id: there is no machine id in "
	     "it. Run systemd-m> UNLOCK process_failed log_stop = 2");
	STEP("", (world.lock_error = -EEXIST, run("d")),
	     "BEGIN process_daemonize log_start process_run_dir_check <3 already running: process 5 has "
	     "locked /run/mirrorlogd-net-7.> unlink(/run/lock) unlink(/pid) process_failed log_stop = 2");
	STEP("", (world.lock_error = -EBADFD, run("d")),
	     "BEGIN process_daemonize log_start process_run_dir_check <3 cannot lock "
	     "/run/mirrorlogd-net-7.lock: it is not a regular > unlink(/run/lock) unlink(/pid) "
	     "process_failed log_stop = 2");
	STEP("", (world.lock_error = -EIO, run("d")),
	     "BEGIN process_daemonize log_start process_run_dir_check <3 cannot lock "
	     "/run/mirrorlogd-net-7.lock: Input/output error> unlink(/run/lock) unlink(/pid) process_failed "
	     "log_stop = 1");
}
