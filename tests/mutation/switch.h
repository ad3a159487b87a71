/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The run-time switches of the mutants. Each also records whether its place was reached. */
#ifndef TESTS_MUTATION_SWITCH_H
#define TESTS_MUTATION_SWITCH_H

#define MUTATION_PLACES_MAX 16384

/* execution.py has the same layout. */
struct mutation_switch {
	unsigned char is_on, was_executed, was_decisive;
};

extern struct mutation_switch *mutation_switches;

static inline int mutation_skips(int number)
{
	mutation_switches[number].was_executed = 1;
	if (mutation_switches[number].is_on)
		mutation_switches[number].was_decisive = 1;
	return mutation_switches[number].is_on;
}

static inline int mutation_choose(int number, int mutated, int original)
{
	mutation_switches[number].was_executed = 1;
	if (mutated != original)
		mutation_switches[number].was_decisive = 1;
	return mutation_switches[number].is_on ? mutated : original;
}

#define MUTATION_GUARD(number, value, ...) mutation_choose(number, value, !!(__VA_ARGS__))
#define MUTATION_OPERAND(number, value, ...)                                                                 \
	(mutation_skips(number) ? (value) : MUTATION_GUARD(number, value, __VA_ARGS__))
#define MUTATION_FLUSH(number, value, ...) (mutation_choose(number, 1, 0) ? (value) : (__VA_ARGS__))
#define MUTATION_VALUE(number, value, ...) (mutation_skips(number) ? (value) : (__VA_ARGS__))
#define MUTATION_CALL(number, value, ...)                                                                    \
	do {                                                                                                 \
		if (!mutation_choose(number, 1, 0)) {                                                        \
			__VA_ARGS__;                                                                         \
		}                                                                                            \
	} while (0)

#endif
