/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps a command from giving up the only good copy of a block, as far as the superblock records the flaws of the legs. */
#ifndef DAEMON_CTL_LAST_COPY_H
#define DAEMON_CTL_LAST_COPY_H

#include "daemon/ctl/online/legs.h"

/* The leg may have such a copy: it is in sync, or its disk is visible. */
bool last_copy_is_on(const struct found_disks *found, const struct legs *legs, const struct leg *leg);

/* False, with advice, if that is so and the command has no --force. */
bool last_copy_lets_go(const struct arguments *arguments, const struct found_disks *found,
		       const struct legs *legs, const struct leg *leg);

/* The same, or a warning, for a failed disk that was the source while the legs differed. last_copy_lets_go() includes it. */
bool last_copy_lets_source_go(const struct arguments *arguments, const struct found_disks *found,
			      const struct leg *leg);

/* For a `replace` of this leg: warn if another one has worse data. */
void last_copy_warn_of_worse(const char *name, const struct legs *legs, const struct leg *leg);

/* After a leg in sync has left at once: only the blocks that were read are known to be sound on the others. */
void last_copy_print_caution(const char *name);

#endif
