/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Linked into a unit test, this runs only the test cases that match $TEST_FILTER. cmocka 1.1.5 has no such variable. */
#include <stdlib.h>

#include "tests/unit/unit.h"

__attribute__((constructor)) static void set_test_filter(void)
{
	cmocka_set_test_filter(getenv("TEST_FILTER"));
}
