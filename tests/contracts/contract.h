/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A contract program prints the answers of a library. It is built with the real one and with the fake, and both must print the same. */
#ifndef TESTS_CONTRACTS_CONTRACT_H
#define TESTS_CONTRACTS_CONTRACT_H

/* Puts the fake into the situation that the real library is in, as a test would. */
#ifdef WITH_FAKE
#define TELL_FAKE(...) ((void)(__VA_ARGS__))
#else
#define TELL_FAKE(...) ((void)0)
#endif

#endif
