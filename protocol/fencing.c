/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/fencing.h"

const char *const FENCING_NAMES[FENCING_MODES] = {[FENCING_DLM] = "dlm",
						  [FENCING_NONE] = "none",
						  [FENCING_ASSUME] = "assume",
						  [FENCING_PROGRAM] = "program"};

const char *fencing_set_name(fencing_set_t modes)
{
	for (enum fencing mode = 0; mode < FENCING_MODES; mode++)
		if (modes == fencing_bit(mode))
			return FENCING_NAMES[mode];
	return "unknown";
}

/*
 * An empty `offered` comes from an older release that records no fencing mode. Such releases require the same
 * mode on all nodes, and do not support a fence program.
 */
enum fencing fencing_proof(enum fencing own, fencing_set_t offered)
{
	return offered == fencing_bit(own) || (offered == 0 && own != FENCING_PROGRAM) ? own : FENCING_NONE;
}

enum fencing fencing_idle_proof(enum fencing own, fencing_set_t offered)
{
	return own == FENCING_PROGRAM ? FENCING_NONE : fencing_proof(own, offered);
}
