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

enum fencing fencing_idle_proof(enum fencing own, fencing_set_t modes)
{
	return own == FENCING_PROGRAM || fencing_others(own, modes) != 0 ? FENCING_NONE : own;
}
