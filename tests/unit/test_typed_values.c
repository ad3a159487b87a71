/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the programs print can be typed back, and doubtful text is refused. */
#include <stdio.h>

#include "common/disk_name.h"
#include "common/duration.h"
#include "common/node_name.h"
#include "common/number.h"
#include "common/option_words.h"
#include "common/rate.h"
#include "common/size_text.h"
#include "tests/unit/runner.h"

static const struct node_names NAMES =
    {{{1, "alpha"}, {2, "10.0.0.2"}, {3, "1"}, {4, ""}, {5, "twin"}, {6, "Twin"}, {7, "fd00::7"}}, 7};

static uint64_t seconds_of(const char *text)
{
	uint64_t seconds = 0;

	if (!duration_parse_seconds(text, UINT64_MAX, &seconds))
		fail_msg("'%s' is refused", text);
	return seconds;
}

TEST(printed_durations)
{
	char text[DURATION_TEXT_BYTES], again[DURATION_TEXT_BYTES];

	for (uint64_t seconds = 0; seconds < UINT32_MAX; seconds += 1 + seconds / 1000) {
		assert_int_equal(seconds_of(duration_exact_text(seconds, text)), seconds);
		(void)duration_text(seconds_of(duration_text(seconds, text)), again);
		assert_string_equal(again, text);
	}
	assert_string_equal(duration_exact_text(864000, text), "10 days 0 h");
	assert_false(duration_parse_seconds("61", 60, &(uint64_t){0}));
	assert_int_equal(seconds_of("1h30m"), 5400);
	assert_int_equal(seconds_of("1.5 hours"), 5400);
	assert_int_equal(seconds_of("2w"), 1209600);
}

TEST(doubtful_durations)
{
	static const char *const texts[] = {"",	    "s",    "-1",	   "1h30",     "1 2",
					    "1m1h", "1s1s", "1M",	   "1month",   "1:30",
					    "1,5h", "0.5",  "18446744074", "30500w 6d"};

	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		if (duration_parse_seconds(texts[i], UINT64_MAX, &(uint64_t){0}))
			fail_msg("'%s' is accepted", texts[i]);
}

TEST(printed_sizes_and_rates)
{
	char size[SIZE_TEXT_BYTES], rate[SIZE_TEXT_BYTES + 2];
	int64_t as_size = 0, as_rate = 0;

	for (uint64_t bytes = RATE_MAX; bytes > 0; bytes -= 1 + bytes / 100) {
		(void)snprintf(rate, sizeof(rate), "%s/s", size_text(bytes, size));
		assert_true(size_parse(size, &as_size) && rate_parse(rate, &as_rate));
		assert_in_range(as_size, bytes - bytes / 10, bytes); /* one decimal is printed */
		assert_int_equal(as_rate, as_size);
		assert_false(size_parse(rate, &as_size));
	}
}

TEST(printed_nodes)
{
	const node_id_t expected[] = {1, 2, 7, 1};
	node_id_t nodes[4];

	for (node_id_t node = 1; node <= NAMES.count + 1; node++) {
		assert_int_equal(nodes_parse(&NAMES, node_word(&NAMES, node).text, nodes, 1), 1);
		assert_int_equal(nodes[0], node);
	}
	assert_int_equal(nodes_parse(&NAMES, "ALPHA,10.0.0.2, fd00::7 1", nodes, 4), 4);
	assert_memory_equal(nodes, expected, sizeof(expected));
	assert_string_equal(node_word(&NAMES, 2).text, "2 (10.0.0.2)");
	assert_string_equal(node_word(&NAMES, 4).text, "4");
}

TEST(doubtful_nodes)
{
	static const char *const texts[] = {"",	  "0",	  "alp",   "twin",	"2 (alpha)", "1 (alpha)22",
					    "1,", "1,,2", "1,2,3", "4294967297"};
	node_id_t nodes[2];

	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		if (nodes_parse(&NAMES, texts[i], nodes, 2) != 0)
			fail_msg("'%s' is accepted", texts[i]);
}

TEST(doubtful_numbers)
{
	uint64_t number;

	assert_true(number_parse("18446744073709551615", UINT64_MAX, &number));
	assert_false(number_parse("18446744073709551616", UINT64_MAX, &number));
	assert_false(number_parse("1x", 9, &number));
	assert_false(number_parse("1.0", 9, &number));
	assert_false(decimal_scale((struct decimal){.whole = UINT64_MAX, .fraction = ""}, 2, &number));
}

TEST(spellings_of_a_wwid)
{
	static const struct {
		const char *wwid, *word;
		bool matches;
	} CASES[] = {{"naa.6a", "6A", true},   {"naa.6a", "wwn-0x6a", true}, {"naa.6a", "36a", true},
		     {"eui.6a", "26a", true},  {"t10.x", "t10.x", true},     {"eui.6a", "36a", false},
		     {"naa.6a", "26a", false}, {"naa.6a", "36b", false},     {"naa.1", "1", false}};

	for (size_t i = 0; i < sizeof(CASES) / sizeof(CASES[0]); i++)
		assert_int_equal(wwid_matches(CASES[i].wwid, CASES[i].word), CASES[i].matches);
}

static void assert_last_name(struct disk_name disk, const char *path, const char *wwid)
{
	struct last_name name = last_name_of(&(struct uuid){0}, disk);

	disk = last_name_split(&name);
	assert_string_equal(disk.path, path);
	assert_string_equal(disk.wwid, wwid);
}

TEST(last_name_drops_the_path_only_in_favour_of_a_wwid)
{
	char path[sizeof((struct last_name){0}.text) + 1] = "";

	memset(path, 'p', sizeof(path) - 1);
	assert_last_name((struct disk_name){"/dev/sda", "naa.1"}, "/dev/sda", "naa.1");
	assert_last_name((struct disk_name){"/dev/sda", NULL}, "/dev/sda", "");
	assert_last_name((struct disk_name){path, "naa.1"}, "", "naa.1");
	assert_last_name((struct disk_name){path, ""}, path + 1, "");
}

TEST(erasing_a_duplicate_is_advised_only_for_different_wwids)
{
	static const char *const WWIDS[] = {"", "naa.1", "naa.2"};
	char text[DISK_ADVICE_BYTES];

	for (unsigned first = 0; first < 3; first++)
		for (unsigned second = 0; second < 3; second++) {
			(void)disk_duplicate_advice((struct disk_name){"/dev/sda", WWIDS[first]},
						    (struct disk_name){"/dev/sdb", WWIDS[second]}, text);
			assert_int_equal(strstr(text, "dd if=") != NULL, first + second == 3);
			assert_int_equal(strstr(text, "multipath -a") != NULL, first == second && first > 0);
			assert_int_equal(strstr(text, "(WWID naa.1)") != NULL, first == 1 || second == 1);
		}
}

TEST(refused_options)
{
	static const struct option KNOWN[] = {{"size", required_argument, NULL, 's'},
					      {"site", no_argument, NULL, 't'},
					      {"force", no_argument, NULL, 'f'},
					      {0}};
	static const struct {
		int culprit;
		const char *word, *text;
	} CASES[] = {{0, "--si=1", "--si is ambiguous: --size, --site"},
		     {0, "--x", "unknown option: --x"},
		     {0, "--=1", "unknown option: --=1"},
		     {'x', "-x", "unknown option: -x"},
		     {'f', "--force=1", "--force=1: this option takes no value"},
		     {'s', "--siz", "--size needs a value"}};

	for (size_t i = 0; i < sizeof(CASES) / sizeof(CASES[0]); i++) {
		char text[64] = "";

		option_explain_refusal(KNOWN, CASES[i].culprit, CASES[i].word, text, sizeof(text));
		assert_string_equal(text, CASES[i].text);
	}
}
