/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/provisioning.h"

#include <stdint.h>
#include <string.h>

#include "daemon/port/system/dm_status.h"
#include "daemon/port/system/sysfs.h"

/* SCSI's Logical Block Provisioning VPD page. */
#define PAGE_BYTES 8
#define FLAGS_BYTE 5
#define CAN_UNMAP  0xe0 /* LBPU, LBPWS and LBPWS10 */
#define READS_ZERO 0x04 /* LBPRZ */
#define TYPE_BYTE  6
#define TYPE_MASK  0x07 /* 0: fully provisioned, or not reported */

static bool is_unstable_lun(dev_t disk)
{
	uint8_t page[PAGE_BYTES];

	return sysfs_read_bytes(disk, "device/vpd_pgb2", page, sizeof(page)) &&
	       ((page[FLAGS_BYTE] & CAN_UNMAP) != 0 || (page[TYPE_BYTE] & TYPE_MASK) != 0) &&
	       (page[FLAGS_BYTE] & READS_ZERO) == 0;
}

static bool skips_zeroing(const char *pool_table)
{
	return strstr(pool_table, " skip_block_zeroing") != NULL;
}

static bool is_unstable(dev_t disk)
{
	char name[2];

	return sysfs_read(disk, "dm/name", name, sizeof(name))
		   ? dm_status_matches(disk, "thin-pool", DM_LINE_TABLE, skips_zeroing)
		   : is_unstable_lun(disk);
}

bool provisioning_has_unstable_zeroes(dev_t device)
{
	return sysfs_stack_matches(device, is_unstable);
}
