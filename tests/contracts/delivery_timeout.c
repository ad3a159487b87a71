/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prints the seconds that the daemon would wait for a frame, which follow corosync's configuration. */
#include <inttypes.h>
#include <stdio.h>

#include "common/duration.h"
#include "daemon/port/cluster/totem.h"

int main(void)
{
	printf("%" PRIu64 "\n", totem_delivery_timeout_ns() / NS_PER_S);
	return 0;
}
