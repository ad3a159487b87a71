/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Passes a message to the mailer or the hook. */
#ifndef CONTRIB_NOTIFY_DELIVERY_H
#define CONTRIB_NOTIFY_DELIVERY_H

#include "daemon/ctl/monitor/watch.h"

struct channel {
	char *address, *hook;
	const char *obstacle, *fix; /* NULL if it can be used */
};

struct channel channel_open(void);
void channel_close(struct channel *channel);

/* The hook or the address. */
const char *channel_name(const struct channel *channel);

/* The texts must be printable. Logs the result, and returns true if the program has accepted the message. */
bool channel_send(const struct channel *channel, enum health health, const char *summary, const char *body);

#endif
