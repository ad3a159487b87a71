/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Takes the steps of a story in tests/model. Devices 0 and 1 are the legs, on the disks 1 and 2. */
#include <err.h>
#include <errno.h>
#include <string.h>

#include "tests/contracts/kernel.h"
#include "tests/model/kernel.h"

#define DEVICE	DISKS
#define TICK_NS UINT64_C(50000000)

static struct kernel *kernel;
static uint64_t now_ns;
static bool is_broken[DISKS], is_read[STEPS_MAX];

static void answer_request(struct side *side, const struct kernel_output *output)
{
	struct ulog_request request = {.type = output->send.type,
				       .luid = output->luid,
				       .data = output->send.data,
				       .data_bytes = output->send.data_bytes};
	struct answer answer;

	memcpy(request.uuid, output->send.uuid, sizeof(request.uuid));
	answer = log_server_answer(side, &request);
	if (!answer.is_dropped)
		kernel_reply(kernel, output->send.seq, answer.error, answer.data, answer.data_bytes);
}

static void access_disk(struct side *side, enum kernel_output_type type, const struct kernel_leg *leg)
{
	char *content = &side->disks[leg->disk - 1][type == KERNEL_LEG_FLUSH ? 0 : leg->region];
	bool fails = is_broken[leg->disk - 1];

	if (!fails && type == KERNEL_LEG_WRITE)
		*content = (char)leg->tag;
	if (!fails && type == KERNEL_LEG_DISCARD)
		*content = '-';
	kernel_leg_done(kernel, leg->op, fails ? -EIO : 0, (uint64_t)*content);
}

static void handle(struct side *side, const struct kernel_output *output)
{
	switch (output->type) {
	case KERNEL_SEND: answer_request(side, output); break;
	case KERNEL_BIO_DONE:
		side->results[output->bio.id] = output->bio.error == 0 ? RESULT_DONE : RESULT_FAILED;
		if (output->bio.error == -EOPNOTSUPP) /* BLKDISCARD hides this error */
			side->results[output->bio.id] = RESULT_DONE;
		if (output->bio.error == 0 && is_read[output->bio.id])
			side->results[output->bio.id] = (char)output->bio.tag;
		break;
	case KERNEL_COMMAND_DONE:
		side->results[output->command.id] = output->command.error == 0 ? RESULT_DONE : RESULT_FAILED;
		break;
	case KERNEL_TABLE_EVENT:
	case KERNEL_COMPLAINT: break;
	default: access_disk(side, output->type, &output->leg); break;
	}
}

void modelled_settle(struct side *side)
{
	struct kernel_output output;

	for (uint64_t end_ns = now_ns + 2 * KERNEL_REQUEST_TIMEOUT_NS; now_ns < end_ns; now_ns += TICK_NS)
		for (kernel_run(kernel, now_ns); kernel_output(kernel, &output); kernel_run(kernel, now_ns))
			handle(side, &output);
}

void modelled_begin(struct side *side)
{
	if (kernel != NULL)
		kernel_free(kernel);
	kernel = kernel_new(&(struct kernel_config){.version = 3, .first_luid = 1, .blocks_per_region = 1});
	if (kernel == NULL)
		errx(1, "out of memory");
	for (unsigned disk = 0; disk < DISKS; disk++) {
		const struct kernel_linear line = {.reads = disk + 1, .writes = disk + 1, .cache = true};

		is_broken[disk] = false;
		(void)kernel_device_create(kernel);
		(void)kernel_command(kernel, disk, KERNEL_LOAD, &(struct kernel_table){.linear = &line}, 0);
		modelled_settle(side);
		(void)kernel_command(kernel, disk, KERNEL_RESUME, NULL, 0);
		modelled_settle(side);
	}
	(void)kernel_device_create(kernel);
}

static int load(const struct side *side, enum table kind, unsigned number)
{
	const struct kernel_route reader = {.reads = 0, .writes = 1, .retries = true};
	const struct kernel_table table = {.uuid = side->name,
					   .length_sectors = REGIONS * REGION_SECTORS,
					   .log_args = "clustered-core 8",
					   .integrated_flush = kind == INTEGRATED_FLUSH,
					   .leg_count = kind == STRIPE ? 1 : DISKS,
					   .handle_errors = kind != IGNORE_ERRORS,
					   .keep_log = kind == KEEP_LOG,
					   .core_log = kind == CORE_LOG || kind == STRIPE,
					   .region_sectors = REGION_SECTORS,
					   .leg_devices = (const unsigned[]){0, 1},
					   .route = kind == READER ? &reader : NULL};

	return kernel_command(kernel, DEVICE, KERNEL_LOAD, &table, number);
}

static int start(struct side *side, struct step step, unsigned number)
{
	static const enum kernel_command_type commands[] = {[CLEAR] = KERNEL_CLEAR,
							    [RESUME] = KERNEL_RESUME,
							    [SUSPEND] = KERNEL_SUSPEND,
							    [SUSPEND_NOFLUSH] = KERNEL_SUSPEND_NOFLUSH,
							    [REMOVE] = KERNEL_REMOVE};
	static const enum kernel_bio_type bios[] = {[READ] = KERNEL_READ,
						    [WRITE] = KERNEL_WRITE,
						    [DISCARD] = KERNEL_DISCARD,
						    [FLUSH] = KERNEL_FLUSH};
	struct kernel_bio bio = {.id = number, .region = step.argument, .tag = 'a' + number};
	struct kernel_device device = {0};

	switch (step.action) {
	case LOAD: return load(side, step.argument, number);
	case STATUS:
		(void)kernel_device_info(kernel, DEVICE, &device);
		memcpy(side->health, device.leg_status, DISKS);
		return kernel_command(kernel, DEVICE, KERNEL_STATUS, NULL, number);
	case READ:
	case WRITE:
	case DISCARD:
	case FLUSH:
		is_read[number] = step.action == READ;
		bio.type = bios[step.action];
		return kernel_submit(kernel, DEVICE, &bio);
	case FREEZE: return kernel_command(kernel, step.argument, KERNEL_SUSPEND, NULL, number);
	case BREAK:
	case MEND:
		is_broken[step.argument] = step.action == BREAK;
		return kernel_command(kernel, step.argument, KERNEL_RESUME, NULL, number);
	default: return kernel_command(kernel, DEVICE, commands[step.action], NULL, number);
	}
}

void modelled_take(struct side *side, struct step step, unsigned number)
{
	side->results[number] = start(side, step, number) == 0 ? RESULT_PENDING : RESULT_FAILED;
}
