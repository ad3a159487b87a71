/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A line of the control socket. */
#include "tests/fuzz/fuzz.h"

#include "protocol/local/control.h"

/* Writing and reading a request gives the same request. */
static void check_round_trip(const struct control_request *request)
{
	struct control_request again;
	const char *why = NULL;
	char *line = control_encode(request), *second;

	FUZZ_CHECK(line != NULL);
	FUZZ_CHECK(control_decode(line, strlen(line), &again, &why) == 0);
	second = control_encode(&again);
	FUZZ_CHECK(second != NULL && strcmp(line, second) == 0);
	free(line);
	free(second);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct control_request request;
	const char *why = NULL;

	if (control_decode((const char *)data, size, &request, &why) != 0) {
		FUZZ_CHECK(why != NULL && *why != 0);
		return 0;
	}
	FUZZ_CHECK(request.type < CONTROL_REQUEST_END);
	FUZZ_CHECK((request.node != NODE_NONE) ==
		   (request.type == CONTROL_CONFIRM_DEAD || request.type == CONTROL_CONFIRM_DEAD_FORCED));
	FUZZ_CHECK(request.name[0] == 0 || mirror_name_is_valid(request.name));
	FUZZ_CHECK(!request.change.wanted || (request.change.leg < LEGS && request.change.state != LEG_GOOD &&
					      !uuid_is_zero(&request.change.disk)));
	check_round_trip(&request);
	return 0;
}
