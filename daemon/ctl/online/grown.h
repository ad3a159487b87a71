/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether the result of `grow` holds already. */
#ifndef DAEMON_CTL_ONLINE_GROWN_H
#define DAEMON_CTL_ONLINE_GROWN_H

#include "daemon/ctl/online/legs.h"

result_holds_fn has_grown;

#endif
