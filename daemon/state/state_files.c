/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/state/state_files.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/port/cluster/fencing_files.h"
#include "daemon/port/disk/crew.h"
#include "daemon/port/system/clock.h"
#include "daemon/port/system/log.h"
#include "daemon/port/system/state_file.h"

#define THREAD_NAME   "state-files"
#define DEBT_PREFIX   "resync."
#define NOTED_OFFSET  256 /* in the file of a debt, after the UUID */
#define LOAD_S	      15
#define URGENT_LOAD_S 2
#define CLOSE_S	      1
#define RETRY_S	      30

struct file_write {
	struct job job; /* first */
	STAILQ_ENTRY(file_write) entry;
	struct state_files *files;
	void (*work_fn)(struct job *job); /* runs when all requests with a lower `turn` have run */
	uint64_t turn;
	uint64_t token; /* 0: it gets no answer */
	enum event_type answer;
	char name[UUID_TEXT_BYTES];
	uint8_t bytes[SECTOR_BYTES + sizeof(struct last_names)];
	size_t size;
	int error;
	struct stored_state *found; /* only for a late load, which writes nothing */
	struct json_object *json;   /* if it is not NULL, it is written instead of `bytes` */
};

struct state_files {
	struct event_sink sink;
	const char *dir;
	struct worker_hub *hub;
	struct crew *crew;
	STAILQ_HEAD(, file_write) writes; /* the first one is running */
	int last_error;
	uint64_t incidents_retry_ns; /* 0 unless the latest record of incidents could not be written */
	uint64_t next_turn;
	pthread_mutex_t mutex; /* for `current_turn` */
	pthread_cond_t turn_has_changed;
	uint64_t current_turn;
};

/* --- the queue --- */

/* The crew runs its jobs in any order, and state_files_close() gives it all remaining requests at once. */
static void run_in_turn(struct job *job)
{
	const struct file_write *request = (struct file_write *)job;
	struct state_files *files = request->files;

	pthread_mutex_lock(&files->mutex);
	while (files->current_turn != request->turn)
		pthread_cond_wait(&files->turn_has_changed, &files->mutex);
	request->work_fn(job);
	files->current_turn++;
	pthread_cond_broadcast(&files->turn_has_changed);
	pthread_mutex_unlock(&files->mutex);
}

static void enqueue(struct state_files *files, struct file_write *request)
{
	request->files = files;
	request->job.run_fn = run_in_turn;
	request->turn = files->next_turn++;
	STAILQ_INSERT_TAIL(&files->writes, request, entry);
	if (request == STAILQ_FIRST(&files->writes))
		crew_submit(files->crew, &request->job);
}

static void dequeue(struct state_files *files)
{
	STAILQ_REMOVE_HEAD(&files->writes, entry);
	if (!STAILQ_EMPTY(&files->writes))
		crew_submit(files->crew, &STAILQ_FIRST(&files->writes)->job);
}

static void discard(struct job *job)
{
	struct file_write *request = (struct file_write *)job;

	if (request->found != NULL)
		free(request->found->debts);
	free(request->found);
	json_object_put(request->json);
	free(request);
}

/* --- loading --- */

struct load {
	struct job job; /* first */
	const char *dir;
	struct stored_state *state;
	atomic_bool is_released; /* by the thread or its caller; the other one then owns all this */
};

static bool matters_less(const struct stored_record *a, const struct stored_record *b)
{
	return a->is_live != b->is_live ? b->is_live : a->written_s < b->written_s;
}

static void keep_record(struct stored_state *state, const struct stored_record *record)
{
	struct stored_record *least = state->records;

	if (state->record_count < NODE_RECORDS_MAX) {
		state->records[state->record_count++] = *record;
		return;
	}
	for (size_t i = 1; i < NODE_RECORDS_MAX; i++)
		if (matters_less(&state->records[i], least))
			least = &state->records[i];
	state->omitted_count += least->is_live && record->is_live;
	if (matters_less(least, record))
		*least = *record;
}

static void load_record(int dir_fd, const char *name, struct stored_state *state)
{
	int fd = openat(dir_fd, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	struct stored_record record = {.written_s = 0};
	struct node_record content;
	struct stat status;

	(void)snprintf(record.name, sizeof(record.name), "%.36s", name);
	if (fd >= 0 && read(fd, record.sector, SECTOR_BYTES) == SECTOR_BYTES && fstat(fd, &status) == 0)
		record.written_s = status.st_mtime;
	if (fd >= 0 && read(fd, &record.names, sizeof(record.names)) != sizeof(record.names))
		record.names = (struct last_names){0};
	if (fd >= 0)
		close(fd);
	record.is_live = node_record_decode_any(record.sector, &content) &&
			 !horizon_is_ended(&content.horizon);
	keep_record(state, &record);
}

/* The name alone makes a debt, because a crash or a full file system can leave the file empty. */
static void load_debt(int dir_fd, const char *name, struct stored_state *state)
{
	const char *key = name + strlen(DEBT_PREFIX);
	uint8_t bytes[NOTED_LEGS_BYTES];
	struct bytes_reader reader;
	ssize_t size;
	int fd;

	if (strspn(key, "0123456789abcdef") != 16 || key[16] != '\0')
		return;
	fd = openat(dir_fd, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	size = fd < 0 ? 0 : pread(fd, bytes, sizeof(bytes), NOTED_OFFSET);
	if (fd >= 0)
		close(fd);
	bytes_reader_init(&reader, bytes, size < 0 ? 0 : (size_t)size);
	state->debts = reallocarray(state->debts, state->debt_count + 1, sizeof(*state->debts));
	if (state->debts == NULL)
		abort(); /* see port_alloc() */
	state->debts[state->debt_count++] = (struct stored_debt){strtoull(key, NULL, 16),
								 noted_legs_read(reader)};
}

static void load_directory(const char *path, struct stored_state *state)
{
	DIR *dir = opendir(path);
	const struct dirent *entry;
	struct uuid id;

	while (dir != NULL && (entry = readdir(dir)) != NULL)
		if (uuid_from_text(entry->d_name, &id))
			load_record(dirfd(dir), entry->d_name, state);
		else if (strncmp(entry->d_name, DEBT_PREFIX, strlen(DEBT_PREFIX)) == 0)
			load_debt(dirfd(dir), entry->d_name, state);
	if (dir != NULL)
		(void)closedir(dir);
}

/* Returns NULL if the file is missing or damaged. A FIFO in its place must not hold up the other records. */
static struct json_object *load_json(const char *dir, const char *name)
{
	struct json_object *json;
	char path[PATH_MAX];
	int fd;

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	if (fd < 0)
		return NULL;
	json = json_object_from_fd(fd);
	close(fd);
	return json;
}

static void load_run(struct job *job)
{
	struct load *load = (struct load *)job;

	load_directory(load->dir, load->state);
	load->state->node_count = fencing_recall_nodes(load->dir, load->state->nodes);
	load->state->incidents = load_json(load->dir, INCIDENTS_FILE);
	load->state->verify = load_json(load->dir, VERIFY_FILE);
	if (!atomic_exchange(&load->is_released, true))
		return;
	json_object_put(load->state->incidents);
	json_object_put(load->state->verify);
	free(load->state->debts);
	free(load->state);
	free(load);
}

static void late_load_run(struct job *job)
{
	const struct file_write *request = (struct file_write *)job;

	load_directory(request->files->dir, request->found);
}

static void late_load_finish(struct job *job)
{
	const struct file_write *request = (struct file_write *)job;

	dequeue(request->files);
	for (size_t i = 0; i < request->found->debt_count; i++)
		event_sink_post(&request->files->sink,
				&(struct event){.type = EVENT_DEBT_FOUND, .debt = &request->found->debts[i]});
	discard(job);
}

/* Ahead of all writes, or the end of a reconnect could erase a debt that the core does not know. */
static void load_debts_late(struct state_files *files)
{
	struct file_write *request = port_alloc(sizeof(*request));

	request->work_fn = late_load_run;
	request->job.finish_fn = late_load_finish;
	request->found = port_alloc(sizeof(*request->found));
	enqueue(files, request);
}

struct stored_state *state_files_load(struct state_files *files, bool is_urgent)
{
	struct stored_state *state = port_alloc(sizeof(*state));
	struct crew *crew;

	if (crew_start(files->hub, THREAD_NAME, 1, &crew) == 0) {
		struct load *load = port_alloc(sizeof(*load));

		*load = (struct load){.job.run_fn = load_run, .dir = files->dir, .state = state};
		crew_submit(crew, &load->job);
		(void)crew_stop(crew, is_urgent ? URGENT_LOAD_S : LOAD_S);
		if (atomic_exchange(&load->is_released, true)) {
			free(load);
			return state;
		}
		state = port_alloc(sizeof(*state));
	}
	log_write(LOG_WARNING, "%s could not be read in time, so this node starts without its records",
		  files->dir);
	load_debts_late(files);
	return state;
}

/* --- writing --- */

static void write_run(struct job *job)
{
	struct file_write *request = (struct file_write *)job;

	request->error = state_file_write(request->files->dir, request->name, request->bytes, request->size);
}

static void erase_run(struct job *job)
{
	struct file_write *request = (struct file_write *)job;

	request->error = state_file_erase(request->files->dir, request->name);
}

static void json_run(struct job *job)
{
	struct file_write *request = (struct file_write *)job;
	size_t size;
	const char *text = json_object_to_json_string_length(request->json, JSON_C_TO_STRING_NOSLASHESCAPE,
							     &size);

	request->error = state_file_replace(request->files->dir, request->name, text, size);
}

static void write_finish(struct job *job)
{
	struct file_write *request = (struct file_write *)job;
	struct state_files *files = request->files;

	dequeue(files);
	if (request->error != 0 && request->error != files->last_error)
		log_write(LOG_WARNING, "cannot write %s/%s: %s", files->dir, request->name,
			  strerror(-request->error));
	files->last_error = request->error;
	if (strcmp(request->name, INCIDENTS_FILE) == 0)
		files->incidents_retry_ns = request->error != 0
						? clock_ns(CLOCK_BOOTTIME) + RETRY_S * NS_PER_S
						: 0;
	if (request->token != 0)
		event_sink_post(&files->sink, &(struct event){.type = request->answer,
							      .token = request->token,
							      .store_error = request->error});
	discard(job);
}

static void encode_debt(const char *uuid, const struct noted_legs *noted, struct file_write *request)
{
	struct bytes_writer writer;

	(void)snprintf((char *)request->bytes, NOTED_OFFSET, "%s\n", uuid);
	bytes_writer_init_borrowed(&writer, request->bytes + NOTED_OFFSET, NOTED_LEGS_BYTES);
	noted_legs_write(&writer, noted);
	request->size = NOTED_OFFSET + NOTED_LEGS_BYTES;
}

void state_files_perform(struct state_files *files, const struct effect *effect)
{
	struct file_write *request = port_alloc(sizeof(*request));

	request->work_fn = write_run;
	request->job.finish_fn = write_finish;
	if (effect->type == EFFECT_STORE) {
		request->token = effect->token;
		request->answer = EVENT_STORED;
		uuid_format(&effect->store.mirror, request->name);
		request->size = sizeof(request->bytes);
		memcpy(request->bytes, effect->store.sector, SECTOR_BYTES);
		memcpy(request->bytes + SECTOR_BYTES, effect->store.names, sizeof(struct last_names));
	} else if (effect->type == EFFECT_DEBT) {
		request->token = effect->token;
		request->answer = EVENT_DEBT;
		(void)snprintf(request->name, sizeof(request->name), DEBT_PREFIX "%016" PRIx64,
			       effect->token);
		if (effect->debt.uuid != NULL)
			encode_debt(effect->debt.uuid, effect->debt.noted, request);
		else
			request->work_fn = erase_run;
	} else {
		(void)snprintf(request->name, sizeof(request->name), FENCING_NODE_FILE, effect->fence.node);
		request->bytes[request->size++] = effect->fence.modes;
	}
	enqueue(files, request);
}

void state_files_store_json(struct state_files *files, const char *name, struct json_object *json)
{
	struct file_write *request;

	if (strcmp(name, INCIDENTS_FILE) == 0)
		files->incidents_retry_ns = 0;
	/* A write that has not begun takes the newer record, so that a hanging disk does not let copies pile up. */
	STAILQ_FOREACH (request, &files->writes, entry)
		if (strcmp(request->name, name) == 0 && request != STAILQ_FIRST(&files->writes)) {
			json_object_put(request->json);
			request->json = json;
			return;
		}
	request = port_alloc(sizeof(*request));
	*request = (struct file_write){.job.finish_fn = write_finish, .work_fn = json_run, .json = json};
	(void)snprintf(request->name, sizeof(request->name), "%s", name);
	enqueue(files, request);
}

bool state_files_incidents_are_due(const struct state_files *files, uint64_t now_ns)
{
	return files != NULL && files->incidents_retry_ns != 0 && now_ns >= files->incidents_retry_ns;
}

/* --- opening and closing --- */

int state_files_open(const struct port_config *config, const char *dir, struct state_files **ret_files)
{
	struct state_files *files = port_alloc(sizeof(*files));
	int error = worker_hub_open(config->loop, &files->hub);

	files->sink = config->sink;
	files->dir = dir;
	files->mutex = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
	files->turn_has_changed = (pthread_cond_t)PTHREAD_COND_INITIALIZER;
	STAILQ_INIT(&files->writes);
	if (error == 0)
		error = crew_start(files->hub, THREAD_NAME, 1, &files->crew);
	if (error == 0)
		*ret_files = files;
	else
		state_files_close(files);
	return error;
}

void state_files_close(struct state_files *files)
{
	struct file_write *request;

	if (files == NULL)
		return;
	STAILQ_FOREACH (request, &files->writes, entry)
		if (request != STAILQ_FIRST(&files->writes))
			crew_submit(files->crew, &request->job);
	/* A thread that hangs still needs the rest. */
	if (files->crew != NULL && !crew_stop(files->crew, CLOSE_S))
		return;
	if (files->hub != NULL)
		worker_hub_close(files->hub, discard);
	free(files);
}
