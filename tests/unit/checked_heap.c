/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The options of AddressSanitizer's runtime in programs that were compiled without it; see checked_heap_dep in ../meson.build. */

/* NOLINTNEXTLINE(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming) */
const char *__asan_default_options(void);

/* Without instrumented code, a use of freed or uninitialized memory shows only if that memory has been overwritten. */
const char *__asan_default_options(void)
{
	return "abort_on_error=1:max_malloc_fill_size=65536:max_free_fill_size=65536:mmap_limit_mb=4096";
}
