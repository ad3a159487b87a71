/* SPDX-License-Identifier: GPL-2.0-or-later */
/* <cmocka.h> as clang-tidy sees it: the static analyzer must know that a failed assertion ends the test. */
#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include_next <cmocka.h>

#undef fail
#define fail() __builtin_trap()
#undef skip
#define skip() __builtin_trap()
#undef assert_true
#define assert_true(condition) ((condition) ? (void)0 : fail())
#undef assert_false
#define assert_false(condition) assert_true(!(condition))
#undef assert_non_null
#define assert_non_null(pointer) assert_true(pointer)
#undef assert_null
#define assert_null(pointer) assert_false(pointer)
#undef assert_int_equal
#define assert_int_equal(a, b) assert_true((uintmax_t)(a) == (uintmax_t)(b))
