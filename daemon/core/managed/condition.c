/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/condition.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/core/managed/metadata/disks.h"
#include "protocol/disk/proposal_text.h"

#define CHECK_PATHS  "check its cables and paths, then: mirrorlogctl scan"
#define STATUS_THERE "on node {node}: mirrorlogctl status"

/* write_value() replaces the names in braces. */
static const struct {
	enum mirror_state state;
	enum status_reason keyword;
	const char *sentence, *advice;
} CONDITIONS[CONDITIONS_END] = {
    [CONDITION_NONE] = {MIRROR_GOOD, REASON_NONE, "", ""},

    [WAIT_DLM] = {MIRROR_JOINING, REASON_FENCING,
		  "waiting for DLM, which tells the other nodes when this one has been fenced", ""},
    [WAIT_DAEMONS] = {MIRROR_JOINING, REASON_COROSYNC, "waiting until all daemons have joined", ""},
    [WAIT_CHALLENGE] = {MIRROR_JOINING, REASON_JOINING,
			"waiting for node {node} to confirm that it uses the same disks", ""},
    [WAIT_TWIN_WATCH] = {MIRROR_JOINING, REASON_JOINING,
			 "this node did not deactivate the mirror last time: checking for a few seconds that "
			 "no other host uses it under the same identity",
			 ""},
    [WAIT_DISK_RECHECK] = {MIRROR_JOINING, REASON_JOINING, "checking its disks again", ""},
    [WAIT_SLOT_HEADER] = {MIRROR_JOINING, REASON_JOINING,
			  "waiting until this node's slot header is written to each disk", ""},
    [WAIT_DISK_USERS] = {MIRROR_JOINING, REASON_DISK,
			 "checking whether another node is using the missing disk", ""},
    [WAIT_DISK_REACH] = {MIRROR_JOINING, REASON_DISK,
			 "checking whether other nodes can reach the disk that this one cannot reach", ""},

    [WAIT_QUORUM] = {MIRROR_FAILED, REASON_QUORUM, "waiting for quorum", ""},
    [WAIT_REFUSED] = {MIRROR_FAILED, REASON_DISK, "{detail}", ""},
    [WAIT_UNREACHABLE_NODE] = {MIRROR_FAILED, REASON_FENCING,
			       "waiting until the daemon of node {node} is back, or that node is dead",
			       "on node {node}: systemctl start mirrorlogd. Only if it is off, here: "
			       "mirrorlogctl confirm-dead {node}"},
    [WAIT_POSSIBLE_USER] = {MIRROR_FAILED, REASON_DISK,
			    "waiting for node {node}, which may be using the missing disk",
			    "on node {node}: systemctl start mirrorlogd. Only if that node is off or has no "
			    "active mirror, here: mirrorlogctl confirm-dead {node}"},
    [WAIT_TAKEOVER] = {MIRROR_FAILED, REASON_DISK,
		       "waiting until the daemon of node {node} has taken over its mirrors", STATUS_THERE},
    [WAIT_RIVAL] = {MIRROR_FAILED, REASON_DISK,
		    "waiting for node {node}, which has begun to give up a disk of this mirror",
		    STATUS_THERE ". Only if it is off, here: mirrorlogctl confirm-dead {node}"},
    [WAIT_ACKNOWLEDGEMENT] = {MIRROR_FAILED, REASON_LEG_CHANGE,
			      "waiting for node {node} to acknowledge a leg change (leg {number} {detail})",
			      STATUS_THERE},
    [WAIT_MISSING_DISK] = {MIRROR_FAILED, REASON_DISK, "waiting for a disk", CHECK_PATHS},
    [WAIT_NEWER_DISK] = {MIRROR_FAILED, REASON_DISK, "waiting for a disk that has newer data", CHECK_PATHS},
    [WAIT_DISK_OF_OTHERS] = {MIRROR_FAILED, REASON_DISK,
			     "waiting for a disk that other nodes use and this one cannot reach",
			     CHECK_PATHS},
    [WAIT_FAILING_DISK] = {MIRROR_FAILED, REASON_DISK, "leg {number} ({path}) cannot be read or written",
			   CHECK_PATHS},
    [WAIT_REJECTED_DISK] = {MIRROR_FAILED, REASON_DISK,
			    "leg {number} of {mirror} ({path}) is refused: {detail}", CHECK_PATHS},
    [WAIT_MISFIT] = {MIRROR_FAILED, REASON_DISK, "leg {number} ({path}): {detail}", "{remedy}"},
};

static const char *const ADVICE[ADVICE_END] = {
    [ADVICE_DEGRADED] = "if it is lost: mirrorlogctl activate {mirror} --degraded",
    [ADVICE_DEGRADED_DISCARDS] =
	"if it is lost: mirrorlogctl activate {mirror} --degraded, which discards the newer data",
};

static bool begins_with(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0;
}

static int write_value(const struct context *context, const struct condition *condition, const char *name,
		       char *out, size_t size)
{
	const char *path = disks_get(context, condition->leg)->path;

	if (begins_with(name, "{mirror}"))
		return snprintf(out, size, "%s", context->name);
	if (begins_with(name, "{node}"))
		return snprintf(out, size, "%u", condition->node);
	if (begins_with(name, "{number}"))
		return snprintf(out, size, "%u", context_number(context, condition->leg));
	if (begins_with(name, "{path}"))
		return snprintf(out, size, "%s", *path == '\0' ? "missing" : path);
	if (begins_with(name, "{detail}"))
		return snprintf(out, size, "%s", condition->detail);
	if (begins_with(name, "{remedy}"))
		return snprintf(out, size, "%s", condition->remedy);
	abort();
}

/* Braces within a value stay text. */
static void expand(const struct context *context, const struct condition *condition, const char *pattern,
		   char ret_text[STATUS_TEXT_BYTES])
{
	size_t used = 0;

	for (const char *next = pattern; *next != '\0' && used < STATUS_TEXT_BYTES - 1; next++) {
		if (*next != '{') {
			ret_text[used++] = *next;
			continue;
		}
		(void)write_value(context, condition, next, ret_text + used, STATUS_TEXT_BYTES - used);
		used += strlen(ret_text + used);
		next += strcspn(next, "}");
	}
	ret_text[used] = '\0';
}

enum mirror_state condition_state(enum condition_code code)
{
	return CONDITIONS[code].state;
}

void condition_describe(const struct context *context, struct condition condition,
			struct status_trouble *trouble)
{
	const char *advice = condition.advice == ADVICE_DEFAULT ? CONDITIONS[condition.code].advice
								: ADVICE[condition.advice];

	trouble->reason = CONDITIONS[condition.code].keyword;
	trouble->node = condition.node;
	expand(context, &condition, CONDITIONS[condition.code].sentence, trouble->text);
	expand(context, &condition, advice, trouble->help);
}

const char *condition_text(const struct context *context, struct condition condition)
{
	struct status_trouble trouble;

	condition_describe(context, condition, &trouble);
	return effect_text(&context->host->effects, "%s%s%s", trouble.text,
			   *trouble.help == '\0' ? "" : ". Next: ", trouble.help);
}
