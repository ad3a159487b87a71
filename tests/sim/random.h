/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reproducible random numbers for the simulators: xoshiro256**, seeded by splitmix64. */
#ifndef TESTS_SIM_RANDOM_H
#define TESTS_SIM_RANDOM_H

#include <stdbool.h>
#include <stdint.h>

struct random {
	uint64_t state[4];
};

void random_seed(struct random *random, uint64_t seed);
uint64_t random_next(struct random *random);

static inline uint64_t random_below(struct random *random, uint64_t end)
{
	return random_next(random) % end;
}

static inline bool random_chance(struct random *random, unsigned percent)
{
	return random_below(random, 100) < percent;
}

#endif
