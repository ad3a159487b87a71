/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The stories of the search for managed mirrors, and the course of one run. */
#ifndef TESTS_SIM_SEARCH_STORIES_H
#define TESTS_SIM_SEARCH_STORIES_H

int search_stories_main(int argc, char **argv); /* as search_main() */

#endif
