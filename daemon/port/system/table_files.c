/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/table_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/queue.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/port/port.h"
#include "daemon/port/system/log.h"

#define PREFIX	  "external."
#define ID_DIGITS 16

struct mapping {
	LIST_ENTRY(mapping) entry;
	struct external_file file;
};

struct table_files {
	const char *run_dir;
	LIST_HEAD(, mapping) mappings;
};

static void file_path(const struct table_files *files, uint64_t table, char ret_path[PATH_MAX])
{
	(void)snprintf(ret_path, PATH_MAX, "%s/" PREFIX "%016" PRIx64, files->run_dir, table);
}

/* Allocates all blocks first: a store into a hole of a full file system would raise SIGBUS. Returns 0 or a
 * negative errno. */
static int file_map(struct table_files *files, int fd, struct external_file *file)
{
	struct mapping *mapping;
	int error;

	do
		error = posix_fallocate(fd, 0, (off_t)file->size_bytes);
	while (error == EINTR);
	if (error != 0)
		return -error;
	file->memory = mmap(NULL, file->size_bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (file->memory == MAP_FAILED)
		return -errno;
	mapping = port_alloc(sizeof(*mapping));
	mapping->file = *file;
	LIST_INSERT_HEAD(&files->mappings, mapping, entry);
	return 0;
}

static void file_unmap(struct mapping *mapping)
{
	(void)munmap(mapping->file.memory, mapping->file.size_bytes);
	LIST_REMOVE(mapping, entry);
	free(mapping);
}

void *table_files_create(struct table_files *files, uint64_t table, size_t size_bytes)
{
	struct external_file file = {.table = table, .size_bytes = size_bytes};
	char path[PATH_MAX];
	int fd, error;

	file_path(files, table, path);
	fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0)
		return NULL;
	error = file_map(files, fd, &file);
	close(fd);
	if (error == 0)
		return file.memory;
	(void)unlink(path);
	return NULL;
}

void table_files_remove(struct table_files *files, uint64_t table)
{
	struct mapping *mapping;
	char path[PATH_MAX];

	file_path(files, table, path);
	(void)unlink(path);
	LIST_FOREACH (mapping, &files->mappings, entry) {
		if (mapping->file.table == table) {
			file_unmap(mapping);
			return;
		}
	}
}

/* --- files of a previous daemon --- */

static int is_table_file(const struct dirent *entry)
{
	const char *id = entry->d_name + strlen(PREFIX);

	return strncmp(entry->d_name, PREFIX, strlen(PREFIX)) == 0 && strlen(id) == ID_DIGITS &&
	       strspn(id, "0123456789abcdef") == ID_DIGITS && strspn(id, "0") < ID_DIGITS;
}

bool table_files_exist(const char *run_dir)
{
	DIR *dir = opendir(run_dir);
	const struct dirent *entry;
	bool exists = false;

	if (dir == NULL)
		return false;
	while (!exists && (entry = readdir(dir)) != NULL)
		exists = is_table_file(entry) != 0;
	closedir(dir);
	return exists;
}

static bool file_load(struct table_files *files, struct external_file *file)
{
	char path[PATH_MAX];
	struct stat status;
	int fd, error;

	file_path(files, file->table, path);
	fd = open(path, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &status) != 0) {
		error = -errno;
	} else if (status.st_size == 0) {
		/* The daemon was killed while it created the file, before it answered CTR. */
		error = -ENODATA;
		(void)unlink(path);
	} else {
		file->size_bytes = (size_t)status.st_size;
		error = file_map(files, fd, file);
	}
	if (fd >= 0)
		close(fd);
	if (error != 0 && error != -ENODATA)
		log_write(LOG_ERR, "cannot load the table file %s: %s", path, strerror(-error));
	return error == 0;
}

struct external_file *table_files_load(struct table_files *files, size_t *ret_count)
{
	struct dirent **entries = NULL;
	struct external_file *loaded;
	int count = scandir(files->run_dir, &entries, is_table_file, alphasort);

	if (count < 0) {
		log_write(LOG_ERR, "cannot list the table files in %s: %s", files->run_dir, strerror(errno));
		count = 0;
	}
	loaded = port_alloc(((size_t)count + 1) * sizeof(*loaded));
	*ret_count = 0;
	for (int i = 0; i < count; i++) {
		loaded[*ret_count].table = strtoull(entries[i]->d_name + strlen(PREFIX), NULL, 16);
		if (file_load(files, &loaded[*ret_count]))
			++*ret_count;
		free(entries[i]);
	}
	free(entries);
	return loaded;
}

struct table_files *table_files_new(const char *run_dir)
{
	struct table_files *files = port_alloc(sizeof(*files));

	files->run_dir = run_dir;
	return files;
}

void table_files_free(struct table_files *files)
{
	if (files == NULL)
		return;
	while (!LIST_EMPTY(&files->mappings))
		file_unmap(LIST_FIRST(&files->mappings));
	free(files);
}
