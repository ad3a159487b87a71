/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The defaults of --hang-timeout and --fence-timeout. */
#ifndef PROTOCOL_TIMEOUTS_H
#define PROTOCOL_TIMEOUTS_H

#define HANG_TIMEOUT_DEFAULT_S	30
#define FENCE_TIMEOUT_DEFAULT_S 60

#endif
