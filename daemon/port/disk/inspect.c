/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/inspect.h"

#include <blkid/blkid.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/port/disk/traits.h"
#include "daemon/port/system/block_device.h"
#include "daemon/port/system/device.h"
#include "protocol/disk/log_device.h"
#include "protocol/disk/superblock.h"

/* Returns true if the device has a log header. Only an unknown version is described. */
static bool find_log_header(const uint8_t *start, char *ret_text)
{
	uint64_t regions;
	enum log_header header = log_device_header(start, &regions);

	if (header == LOG_HEADER_UNKNOWN_VERSION)
		(void)snprintf(ret_text, INSPECT_CONTENT_BYTES, "a mirror log of an unknown version");
	return header != LOG_HEADER_NONE;
}

static bool find_label(const uint8_t start[SUPERBLOCK_AREA_BYTES], char *ret_text)
{
	struct superblock label;
	enum superblock_verdict verdict = superblock_decode(start, &label);

	if (verdict == SUPERBLOCK_GOOD)
		(void)snprintf(ret_text, INSPECT_CONTENT_BYTES, "a leg of the managed mirror %s", label.name);
	else if (verdict != SUPERBLOCK_NONE)
		(void)snprintf(ret_text, INSPECT_CONTENT_BYTES, "a leg of a managed mirror");
	return verdict != SUPERBLOCK_NONE;
}

/* The first signature is enough, so this does not use the probe that rejects ambiguous results. */
static int probe_signatures(blkid_probe probe, char *ret_text)
{
	const char *type;

	if (blkid_probe_enable_partitions(probe, 1) != 0 ||
	    blkid_probe_set_partitions_flags(probe, BLKID_PARTS_FORCE_GPT) != 0 ||
	    blkid_do_fullprobe(probe) != 0)
		return -ENOENT;
	if (blkid_probe_lookup_value(probe, "TYPE", &type, NULL) == 0)
		(void)snprintf(ret_text, INSPECT_CONTENT_BYTES, "%s", type);
	else if (blkid_probe_lookup_value(probe, "PTTYPE", &type, NULL) == 0)
		(void)snprintf(ret_text, INSPECT_CONTENT_BYTES, "a %s partition table", type);
	return 0;
}

/*
 * Examine `size_bytes` of a device, or all of it if that is 0. libblkid reads through the page cache, which does not know what
 * other nodes have written. Returns 0 or a negative errno.
 */
static int run_probe(const struct port_config *config, struct target_leg place, uint64_t size_bytes,
		     int (*probe_fn)(blkid_probe probe, char *ret_text), char *ret_text)
{
	const off_t offset_bytes = (off_t)(place.offset_sectors * 512);
	int fd = device_open(config, place.device, O_RDONLY), error;
	blkid_probe probe;

	if (fd < 0)
		return fd;
	probe = blkid_new_probe();
	if (probe == NULL)
		abort(); /* out of memory, as in port_alloc() */
	(void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	error = blkid_probe_set_device(probe, fd, offset_bytes, (blkid_loff_t)size_bytes) == 0
		    ? probe_fn(probe, ret_text)
		    : -EIO;
	blkid_free_probe(probe);
	close(fd);
	return error;
}

static int probe_label(blkid_probe probe, char *ret_text)
{
	const char *type = "", *uuid = "";

	if (blkid_do_fullprobe(probe) < 0)
		return -EIO;
	(void)blkid_probe_lookup_value(probe, "TYPE", &type, NULL);
	(void)blkid_probe_lookup_value(probe, "UUID", &uuid, NULL);
	(void)snprintf(ret_text, INSPECT_CONTENT_BYTES, "%s %s", type, uuid);
	return 0;
}

int inspect_label(const struct port_config *config, struct target_leg leg, uint64_t size_bytes,
		  char ret_label[INSPECT_CONTENT_BYTES])
{
	return run_probe(config, leg, size_bytes, probe_label, ret_label);
}

/* Returns true if the start of the device is a log header or a label. */
static bool examine_start(int fd, struct inspection *inspection)
{
	const struct external_inspection *result = &inspection->result;
	size_t size_bytes = result->size_bytes < SUPERBLOCK_AREA_BYTES ? (size_t)result->size_bytes
								       : SUPERBLOCK_AREA_BYTES;
	uint8_t *start = block_device_buffer(SUPERBLOCK_AREA_BYTES);
	bool found;

	if (start == NULL)
		abort(); /* out of memory, as in port_alloc() */
	memset(start, 0, SUPERBLOCK_AREA_BYTES);
	/* After a read error, whatever was read is examined: this can only refuse more. */
	(void)block_device_read(fd, start, result->block_bytes, 0);
	found = find_log_header(start, inspection->text);
	if (!found) {
		(void)block_device_read(fd, start, size_bytes / result->block_bytes * result->block_bytes, 0);
		found = find_label(start, inspection->text);
	}
	free(start);
	return found;
}

void inspect_device(const struct port_config *config, struct device_id device, bool read_content,
		    struct inspection *ret_inspection)
{
	struct external_inspection *result = &ret_inspection->result;
	int fd = device_open(config, device, O_RDONLY | O_DIRECT);

	*ret_inspection = (struct inspection){.result.error = fd < 0 ? fd : 0};
	if (fd < 0)
		return;
	result->error = block_device_geometry(fd, &result->size_bytes, &result->block_bytes);
	result->is_read_only = block_device_is_read_only(fd);
	result->is_zoned = traits_is_zoned(fd);
	if (result->error == 0 && read_content && result->size_bytes > 0 &&
	    !device_stack_is_suspended(config, device) && !examine_start(fd, ret_inspection))
		(void)run_probe(config, (struct target_leg){.device = device}, 0, probe_signatures,
				ret_inspection->text);
	close(fd);
	if (ret_inspection->text[0] != '\0')
		result->content = ret_inspection->text;
}
