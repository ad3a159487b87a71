/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the load generators share. */
#ifndef BENCHMARK_GENERATOR_H
#define BENCHMARK_GENERATOR_H

#include <err.h>
#include <stdlib.h>
#include <time.h>

#define DEPTH_MAX 256
#ifndef START_BYTES
#define START_BYTES (1L << 30)
#endif

static inline long now_us(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static inline long number(const char *text)
{
	char *end;
	long value = strtol(text, &end, 10);

	if (*text == '\0' || *end != '\0' || value < 0)
		errx(2, "%s: not a number", text);
	return value;
}

#endif
