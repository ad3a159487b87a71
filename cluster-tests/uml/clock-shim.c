/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Preloaded into a program in a node whose speed is measured: clock_gettime(2) without a system call, as on any other kernel.
 * User-mode-linux needs one, and it is slow.
 */
#include <stdint.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
#include <x86intrin.h>

#define NS_PER_S 1000000000
#define CLOCKS	 8
#define FRESH_NS 20000000 /* the kernel is asked again after that time */

static double ns_per_cycle;

static int64_t kernel_ns(clockid_t clock)
{
	struct timespec now = {0};

	(void)syscall(SYS_clock_gettime, clock, &now);
	return now.tv_sec * (int64_t)NS_PER_S + now.tv_nsec;
}

static __attribute__((constructor)) void cycles_measure(void)
{
	const struct timespec pause = {.tv_nsec = FRESH_NS};
	int64_t begin_ns = kernel_ns(CLOCK_MONOTONIC);
	uint64_t begin = __rdtsc();

	(void)nanosleep(&pause, NULL);
	ns_per_cycle = (double)(kernel_ns(CLOCK_MONOTONIC) - begin_ns) / (double)(__rdtsc() - begin);
}

int clock_gettime(clockid_t clock, struct timespec *ret_now)
{
	static __thread struct {
		uint64_t cycles;
		int64_t kernel_ns, told_ns;
	} clocks[CLOCKS];
	int64_t passed_ns, now_ns;

	if (clock < 0 || clock >= CLOCKS || clock == CLOCK_PROCESS_CPUTIME_ID ||
	    clock == CLOCK_THREAD_CPUTIME_ID)
		return (int)syscall(SYS_clock_gettime, clock, ret_now);
	passed_ns = (int64_t)((double)(__rdtsc() - clocks[clock].cycles) * ns_per_cycle);
	if (clocks[clock].cycles == 0 || passed_ns > FRESH_NS) {
		clocks[clock].kernel_ns = kernel_ns(clock);
		clocks[clock].cycles = __rdtsc();
		passed_ns = 0;
	}
	now_ns = clocks[clock].kernel_ns + passed_ns;
	if (now_ns < clocks[clock].told_ns)
		now_ns = clocks[clock].told_ns; /* never back */
	clocks[clock].told_ns = now_ns;
	*ret_now = (struct timespec){.tv_sec = now_ns / NS_PER_S, .tv_nsec = now_ns % NS_PER_S};
	return 0;
}
