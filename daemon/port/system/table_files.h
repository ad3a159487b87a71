/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The table files of external tables: "external.ID" in the run directory, mapped shared, so that what the core
 * stores survives the daemon. This port does not interpret their content.
 */
#ifndef DAEMON_PORT_TABLE_FILES_H
#define DAEMON_PORT_TABLE_FILES_H

#include "daemon/core/external/external.h"

struct table_files;

bool table_files_exist(const char *run_dir);

/* `run_dir` is borrowed. */
struct table_files *table_files_new(const char *run_dir);

/* Map the files that a previous daemon left. The caller frees the returned array; the mappings stay. */
struct external_file *table_files_load(struct table_files *files, size_t *ret_count);

/* As file_create() of struct external_host, and EFFECT_FILE_REMOVE. */
void *table_files_create(struct table_files *files, uint64_t table, size_t size_bytes);
void table_files_remove(struct table_files *files, uint64_t table);

/* Unmap all files without deleting them. NULL is allowed. */
void table_files_free(struct table_files *files);

#endif
