/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: whether DLM can fence each peer. No command shows its fence devices, so they are read from dlm.conf(5). */
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/ctl/setup/query.h"
#include "daemon/ctl/setup/setup.h"

#define DLM_CONF	"/etc/dlm/dlm.conf"
#define PACEMAKER_AGENT "dlm_stonith"
#define LINE_BYTES	8192

static bool is_of_device(const char *line)
{
	return line[0] == '#' || after_prefix(line, "connect") != NULL ||
	       after_prefix(line, "unfence") != NULL;
}

/*
 * The first agent for that node. A blank or indented line ends the section of a device. dlm_controld takes any other line in a
 * section for an error, and then has no device at all: NULL.
 */
static const char *find_agent(FILE *file, node_id_t node)
{
	char line[LINE_BYTES], device[256] = "", agent[256] = "", connected[256];
	const char *found = NULL;

	if (file == NULL || fseek(file, 0, SEEK_SET) != 0)
		return PACEMAKER_AGENT;
	while (fgets(line, sizeof(line), file) != NULL) {
		const char *id = strstr(line, "node=");

		if (line[0] == '\n' || line[0] == ' ')
			device[0] = '\0';
		if (device[0] != '\0' && !is_of_device(line))
			return NULL;
		if (sscanf(line, "device %255s %255s", device, agent) == 2 || found != NULL)
			continue;
		if (sscanf(line, "fence_all %255s", agent) == 1)
			return report_format("%s", agent);
		if (sscanf(line, "connect %255s", connected) == 1 && strcmp(connected, device) == 0 &&
		    id != NULL && strtoul(id + strlen("node="), NULL, 10) == node)
			found = report_format("%s", agent);
	}
	return found != NULL ? found : PACEMAKER_AGENT;
}

/* The agent loads Pacemaker's library only when it is to fence. Returns the name if the dynamic linker cannot. */
static const char *missing_library(const char *agent)
{
	struct query name = QUERY("sh", "-c",
				  "grep -a -o -m 1 'libstonithd[.]so[.][0-9]*' \"$(command -v \"$0\")\"",
				  agent);
	const char *library = report_format("%.*s", (int)strcspn(name.output, "\n"), name.output);
	struct query load = QUERY("env", report_format("LD_PRELOAD=%s", library), "true");
	bool is_missing = strstr(load.errors, "cannot be preloaded") != NULL;

	query_free(&name);
	query_free(&load);
	return is_missing ? library : NULL;
}

/* NULL if there is none. */
static const char *find_obstacle(struct setup *setup, const char *agent)
{
	const char *library;

	if (agent == NULL)
		return "a section of " DLM_CONF
		       " has a line that is not for its device, so all devices are ignored. Options go first";
	if (!program_is_installed(agent))
		return report_format("%s is not installed", agent);
	if (fnmatch("@(true|false|echo|fence_kdump|fence_heuristics_*)", basename(agent), FNM_EXTMATCH) == 0)
		return report_format("%s fences nothing", agent);
	if (setup->has_two_node && fnmatch("fence_@(scsi|mpath)", basename(agent), FNM_EXTMATCH) == 0)
		return "with two_node, SCSI reservations do not stop a node";
	if (strcmp(basename(agent), PACEMAKER_AGENT) != 0) {
		report_unchecked("dlm-fencing",
				 "the parameters of %s, such as a delay that lets one of two nodes win",
				 agent);
		return NULL;
	}
	if (setup->lacks_pacemaker)
		return DLM_CONF " connects it to no device, and Pacemaker does not run";
	library = missing_library(agent);
	return library != NULL
		   ? report_format("%s cannot load %s, which needs a link to the installed version", agent,
				   library)
		   : NULL;
}

static void check_peer(struct setup *setup, const struct setup_node *peer, const char *agent)
{
	const char *cause = find_obstacle(setup, agent);

	if (cause == NULL)
		return;
	report_add("unfenced-node", HEALTH_CRITICAL, peer->name,
		   report_format("DLM cannot fence %s (node %u): %s", peer->name, peer->id, cause),
		   UNFENCED_CONSEQUENCE, "see \"GFS2 on all nodes\" or WITHOUT PACEMAKER in mirrorlog(7)");
}

static bool file_disables(FILE *file, const char *option)
{
	char line[LINE_BYTES], key[64], value;

	if (file == NULL || fseek(file, 0, SEEK_SET) != 0)
		return false;
	while (fgets(line, sizeof(line), file) != NULL)
		if (sscanf(line, "%63[a-z_] = %c", key, &value) == 2 && strcmp(key, option) == 0 &&
		    value == '0')
			return true;
	return false;
}

static void check_enabled(FILE *file, const char *running, const char *option)
{
	if (!file_disables(file, option) && line_after_prefix(running, report_format("%s=0", option)) == NULL)
		return;
	report_add("dlm-fencing", HEALTH_CRITICAL, option, report_format("DLM has %s=0", option),
		   FALSE_DEATH_CONSEQUENCE,
		   "remove that from " DLM_CONF " and from the options of dlm_controld, and reboot the node");
}

void check_dlm(struct setup *setup)
{
	struct query running;
	FILE *file;

	if (setup->fencing != FENCING_DLM)
		return;
	if (!program_is_installed("dlm_controld")) {
		report_add("dlm-fencing", HEALTH_CRITICAL, "dlm_controld",
			   "the fencing mode is dlm, but dlm_controld is not installed",
			   "this node cannot activate a mirror",
			   "install it, or use --fencing=program, or --cluster=none on a single host");
		return;
	}
	running = QUERY("dlm_tool", "dump_config");
	if (line_after_prefix(running.output, "enable_fencing=") == NULL)
		report_unchecked("dlm-fencing",
				 "dlm_controld does not answer, so only " DLM_CONF " was read");
	file = fopen(DLM_CONF, "re");
	check_enabled(file, running.output, "enable_fencing");
	/* Pacemaker disables this on the command line, and fences unseen nodes itself. */
	check_enabled(file, setup->lacks_pacemaker ? running.output : "", "enable_startup_fencing");
	FOR_PEERS (peer, setup)
		check_peer(setup, peer, find_agent(file, peer->id));
	if (file != NULL)
		(void)fclose(file);
	query_free(&running);
}
