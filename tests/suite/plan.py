# SPDX-License-Identifier: GPL-2.0-or-later
"""What tests/run runs: the steps of each part, and their order."""

import glob
import json
import os
import subprocess
import zlib
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

import inputs
from schedule import BACKGROUND, BUILD, FOREGROUND, Group
from step import Step, Test

# The cluster tests of the default set and of --more. The longest come first, so that both clusters end at about the same time.
NETNS_DEFAULT = ["leg_fails", "node_killed", "partition"]
NETNS_MORE = ["legs_come_and_go", "node_without_daemon_is_not_confirmed_dead", "daemons_killed"]
QEMU_TESTS = ["path_and_leg_fail"]
UML_DEFAULT = ["external_sync", "site_lost"]
UML_MORE = """failover_site_lost external_legs_short one_writer stored_mirrors_short three_legs metadata_sectors trace
    disks_that_do_not_fit lone_node findings_and_restart external_old_kernel_short setup_of_external_tables conversion
    external_stored""".split()
# The tests of --rest that need all processors. They run without sanitizers, and beside no other cluster.
NETNS_REST_HEAVY = ["many_nodes"]
# The tests of --rest that have one node and mostly wait, so that two can share a processor.
UML_REST_LIGHT = """stored_mirrors release_commands external_faults
    external_reload external_lvm snapshots external_alone stored_snapshot
    upkeep_survives_power_cut disks_at_odds first_disk_missing second_disk_missing thin_stays_thin sector_size_stays
    stored_sector_size external_stored_records demoted_leg_is_kept flushes_survive_re_add map_drops_flushes orderly_restart
    external_linger missing_module spread_adopted reads_during_drain spread_device_is_removed
    internal_names_are_taken reads_need_no_daemon reads_stop_for_unknown_disks degraded_after_interrupted_reload
    external_old_kernel external_legs external_usable real_legs write_after_all_disks_return one_writer_alone
    zeroes_stay_on_hidden_pool disk_that_zeroes_stays_thin cache_is_enabled_later plain_mkfs_leaves_legs_equal
    discards_follow_commands discard_meets_failure obstacles_of_a_standby rejection_during_reload
    cache_is_enabled_while_degraded cache_is_enabled_while_reads_are_spread setup_of_lvm commit_fails_with_its_flush""".split()
# --rest continues with these long ones, and then runs all others. pacemaker_late_array leaves a node dead, so it is the last test
# on its cluster.
UML_REST_FIRST = """scsi_recipe two_site_recipe site_is_given_up site_links_degraded site_links site_disaster
    pacemaker_quorum pacemaker_power_cut pacemaker_maintenance pacemaker pacemaker_late_array
    pacemaker_outdated_array pacemaker_array_stays_dead
    pacemaker_gfs2 external_legs_cluster external_upgrade external_dlm external_quorum
    leg_hangs leg_is_replaced commands_online last_leg_fails daemons_killed
    endurance release_pacemaker release_upgrade stored_mirrors_cluster package rpm_package
    fio_on_gfs2 fio_on_ocfs2 postgres_failover
    days_mail days_out_of_step days_gfs2 days_xfs
    lvmlockd_recipe sbd_does_not_reset failover_from_former_recipe failover_three_nodes
    failover_move failover_killed_daemon failover_hand_mount failover_partition
    failover_while_degraded failover_power_cut failover_leg_hangs
    failover_standby failover_hand_work failover_one_node_returns""".split()

CLUSTERS = 2  # at a time
LIGHT_CLUSTERS = 4
LARGE_SEARCHES = 2  # at a time; each may take 5 GB
TIMEOUT_FACTOR = 10  # the limits in meson.build are for a machine that does nothing else
GCC, CLANG, SANITIZE = "build/gcc", "build/clang", "build/sanitize"
UML_INPUTS = [*inputs.programs(GCC), *inputs.UML_HARNESS]


def output_of(*command: str) -> list[str]:
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, timeout=600).stdout.splitlines()


def other_tests(family: str, excluded: list[str]) -> list[str]:
    names = (line.split(":")[0] for line in output_of(f"cluster-tests/{family}/run", "--list"))
    return [name for name in names if name not in excluded]


def changed_files() -> list[str]:
    """The files that differ from the upstream branch, or from HEAD if there is none, and new ones."""
    def git(*words: str) -> str:
        return subprocess.run(["git", *words], capture_output=True, text=True, check=False).stdout

    base = git("merge-base", "HEAD", "@{upstream}").strip() or "HEAD"
    names = git("diff", "-z", "--name-only", base) + git("ls-files", "-z", "--others", "--exclude-standard")
    return [f"./{name}" for name in names.split("\0") if os.path.isfile(name) and not os.path.islink(name)]


def meson_tests(build: str, selection: str, at_a_time: int, has_deadlines: bool = True) -> Iterator[Step]:
    """The tests that are in each suite that `selection` names, and in none that it names after a minus sign.

    `meson test` is not used, because it starts each test in a new session, which undoes a low priority."""
    tests = json.loads(Path(build, "meson-info/intro-tests.json").read_text(encoding="utf-8"))
    for test in sorted(tests, key=lambda test: (not test["is_parallel"], -test["timeout"])):
        suites = {name.partition(":")[2] for name in test["suite"]}
        if any((word.removeprefix("-") in suites) == word.startswith("-") for word in selection.split()):
            continue
        directory = test["workdir"] or build
        # malloc() and free() fill memory with this. That slows the simulator, so its further seeds do without.
        filler = 0 if "sim-rest" in suites else 1 + zlib.crc32(test["name"].encode()) % 255
        environment = {"MALLOC_PERTURB_": filler, "ASAN_OPTIONS": "abort_on_error=1",
                       "UBSAN_OPTIONS": "halt_on_error=1:abort_on_error=1:print_stacktrace=1", **test["env"]}
        yield Step(["env", "-C", directory, *(f"{name}={value}" for name, value in environment.items()), *test["cmd"]],
                   [Test(test["name"], inputs.meson_test(directory, test["cmd"], suites))],
                   at_a_time=at_a_time if test["is_parallel"] else 1,
                   seconds=TIMEOUT_FACTOR * test["timeout"] if has_deadlines else None)


def leak_tests(at_a_time: int) -> Iterator[Step]:
    """The tests of the pure layers under LeakSanitizer, which needs no build of its own."""
    library, = output_of("gcc", "-print-file-name=liblsan.so")
    for step in meson_tests(GCC, "leaks", at_a_time, has_deadlines=False):
        yield replace(step, command=[*step.command[:3], f"LD_PRELOAD={library}", *step.command[3:]])


def netns_tests(names: list[str], build: str, clusters: int = CLUSTERS) -> Iterator[Step]:
    for name in names:
        yield Step(["cluster-tests/netns/run", f"--build={build}", name], [Test(name, inputs.netns(build))], at_a_time=clusters)


def qemu_tests(names: list[str]) -> Iterator[Step]:
    for name in names:
        yield Step(["cluster-tests/qemu/run", f"--package={inputs.PACKAGE}", "--logs=build/logs/qemu", name],
                   [Test(name, inputs.QEMU)])


def platform_tests(at_a_time: int) -> Iterator[Step]:
    for name in other_tests("platforms", []):
        yield Step(["cluster-tests/platforms/run", f"--build={GCC}", name], [Test(name, inputs.PLATFORMS)], at_a_time=at_a_time)


def uml_tests(names: list[str], *options: str, clusters: int = CLUSTERS) -> Iterator[Step]:
    yield Step(["cluster-tests/uml/run", f"--build={GCC}", "--logs=build/logs/uml", f"--jobs={clusters}", *options],
               [Test(name, inputs.uml_test(name, GCC)) for name in names], select=list)


def sequences(seeds: range, files: list[str], *options: str) -> Iterator[Step]:
    def select(names: list[str]) -> list[str]:
        numbers = ",".join(str(seed) for seed in seeds if f"seed-{seed}" in names)
        return [file for file in files if Path(file).name in names] + ([f"--seeds={numbers}"] if numbers else [])

    harness = [*UML_INPUTS, "cluster-tests/sequences/run", "cluster-tests/sequences/sequencer"]
    tests = [Test(Path(file).name, [*harness, file]) for file in files] + [Test(f"seed-{seed}", harness) for seed in seeds]
    yield Step(["cluster-tests/sequences/run", f"--build={GCC}", "--logs=build/logs/sequences", *options], tests, select)


def searches(option: str, at_a_time: int) -> Iterator[Step]:
    for words in map(str.split, output_of("protocol/model/check", "--list", option)):
        test = Test(" ".join(words), ["protocol/model/search", f"protocol/model/{words[1]}.pml"])
        yield Step(["protocol/model/search", *words], [test], at_a_time=at_a_time)


def mutants(jobs: int) -> Iterator[Step]:
    lines = Path("tests/mutation/known").read_text(encoding="utf-8").splitlines()
    tests = [Test(line.split()[0], inputs.MUTANT, line) for line in lines if line and not line.startswith("#")]
    yield Step(["tests/mutation/run", "known", f"--build={GCC}", f"--jobs={jobs}"], tests, select=list, at_a_time=jobs)


def linters(jobs: int, *options: str) -> Iterator[Step]:
    """Only clang-tidy takes long enough to be recorded."""
    tidy = Test("clang-tidy-22",
                [*inputs.C_SOURCES, ".clang-tidy", "tests/lint", f"{GCC}/compile_commands.json", f"{GCC}/config.h"])
    for test in tidy, Test("shellcheck"), Test("flake8"), Test("mypy"):
        yield Step(["tests/lint/run", f"--build={GCC}", f"--jobs={jobs}", f"--linter={test.name}", *options], [test],
                   at_a_time=jobs)


def table(jobs: int, scopes: set[str]) -> list[tuple[str, str, Group]]:
    """Returns (scope, part, group) in the order in which the groups start. The background lane ends with short steps."""
    def single(name: str, nice: int, needs: list[str], command: str, files: Sequence[str] = ()) -> Group:
        return Group(name, nice, needs, lambda: [Step(command.split(), [Test(name, files)], at_a_time=jobs)])

    def rpm(dlm: str) -> Iterator[Group]:
        name = f"rpm-{dlm}-dlm"
        yield single(f"build-{name}", BUILD, [], f"tests/rpm/build build/{name} {jobs} {dlm}")
        for check in "tests/cli/installed", "tests/rpm/lint", "tests/rpm/scriptlets":
            yield single(f"{name}-{Path(check).name}", BACKGROUND, [f"build-{name}"], f"{check} build/{name}/mirrorlogd.rpm")

    gcc, clang, sanitize, package, image = ["build-gcc"], ["build-clang"], ["build-sanitize"], ["build-package"], ["qemu-image"]
    waiting = 2 * jobs  # the long unit tests mostly wait
    # For counts and lint, --rest includes what --more does.
    widest, short, shallow = ("rest", "", []) if "rest" in scopes else ("more", "--short", ["--shallow"])
    changed = changed_files() if "quick" in scopes else []
    return [
        ("default", "build", single("build-gcc", FOREGROUND, [], f"tests/suite/compile gcc {jobs}")),
        ("default", "uml", Group("uml", FOREGROUND, gcc, lambda: uml_tests(UML_DEFAULT))),
        ("default", "netns", Group("netns", FOREGROUND, gcc, lambda: netns_tests(NETNS_DEFAULT, GCC))),
        ("default", "unit", Group("unit", FOREGROUND, gcc, lambda: meson_tests(GCC, "unit -slow -source", waiting))),
        ("more", "unit", Group("unit-slow", FOREGROUND, gcc, lambda: meson_tests(GCC, "unit slow", waiting))),
        ("more", "unit", Group("source", FOREGROUND, gcc, lambda: meson_tests(GCC, "source -slow", waiting))),
        ("more", "netns", Group("netns-more", FOREGROUND, gcc, lambda: netns_tests(NETNS_MORE, GCC))),
        ("more", "uml", Group("uml-more", FOREGROUND, gcc, lambda: uml_tests(UML_MORE))),
        ("more", "uml", Group("sequences", FOREGROUND, gcc, lambda: sequences(
            range(1, 4), sorted(glob.glob("cluster-tests/sequences/written/*")), f"--jobs={CLUSTERS}"))),
        ("more", "qemu", Group("qemu", FOREGROUND, image, lambda: qemu_tests(QEMU_TESTS))),
        # The daemon's periodic system calls are only estimated, so the run must not be starved.
        (widest, "counts", single("counts", FOREGROUND, ["build-counts"], f"tests/counts/check --build={GCC} {short}",
                                  [*inputs.netns(GCC), f"{GCC}/tests/counts/core_work", "tests/counts"])),
        # A fuzzer runs for a fixed time, and would do next to nothing in the background.
        ("rest", "fuzz", Group("fuzz", FOREGROUND, clang, lambda: meson_tests(CLANG, "fuzz", waiting))),
        ("rest", "unit", Group("unit-sanitize", FOREGROUND, sanitize,
                               lambda: meson_tests(SANITIZE, "unit -slow -source", waiting))),
        ("rest", "unit", Group("unit-rest", FOREGROUND, sanitize, lambda: meson_tests(SANITIZE, "slow -sim -source", waiting))),
        ("rest", "netns", Group("netns-rest", FOREGROUND, sanitize,
                                lambda: netns_tests(other_tests("netns", NETNS_REST_HEAVY), SANITIZE))),
        ("rest", "netns", Group("netns-heavy", FOREGROUND, gcc, lambda: netns_tests(NETNS_REST_HEAVY, GCC, clusters=1))),
        ("rest", "uml", Group("uml-light", FOREGROUND, gcc, lambda: uml_tests(UML_REST_LIGHT, clusters=LIGHT_CLUSTERS))),
        ("rest", "uml", Group("uml-rest", FOREGROUND, gcc + package, lambda: uml_tests(
            UML_REST_FIRST + other_tests("uml", UML_DEFAULT + UML_MORE + UML_REST_LIGHT + UML_REST_FIRST),
            f"--package={inputs.PACKAGE}"))),
        ("rest", "uml", Group("sequences-rest", FOREGROUND, gcc, lambda: sequences(range(4, 64), [], "--rounds=6"))),
        ("rest", "uml", single("demo", FOREGROUND, gcc, f"contrib/demo --no-install --build={GCC}",
                               [*UML_INPUTS, "contrib/demo*"])),
        ("rest", "qemu", Group("qemu-rest", FOREGROUND, image, lambda: qemu_tests(other_tests("qemu", QEMU_TESTS)))),
        ("rest", "platforms", Group("platforms", FOREGROUND, gcc, lambda: platform_tests(max(1, jobs // 2)))),
        ("rest", "qemu", single("contracts", FOREGROUND, gcc, f"cluster-tests/bench --build={GCC} contracts",
                                [*UML_INPUTS, "cluster-tests/bench*", *inputs.contracts(GCC)])),
        ("rest", "qemu", single("bench", FOREGROUND, gcc, f"cluster-tests/bench --build={GCC} gfs2 hazards",
                                [*UML_INPUTS, "cluster-tests/bench*", "cluster-tests/shortcut-hazards"])),
        ("rest", "qemu", single("scsi-errors", FOREGROUND, gcc, f"cluster-tests/bench --build={GCC} scsi_errors",
                                [*UML_INPUTS, "cluster-tests/bench*"])),
        ("rest", "qemu", single("throttling", FOREGROUND, gcc, f"cluster-tests/bench --build={GCC} throttling",
                                [*UML_INPUTS, "cluster-tests/bench*"])),
        ("rest", "qemu", single("buffered-writers", FOREGROUND, gcc, f"cluster-tests/bench --build={GCC} buffered_writers",
                                [*UML_INPUTS, "cluster-tests/bench*", "cluster-tests/buffered-writers"])),

        (widest, "counts", single("build-counts", BUILD, gcc, f"tests/suite/compile gcc {jobs} tests/counts/core_work")),
        ("rest", "build", single("build-sanitize", BUILD, [], f"tests/suite/compile sanitize {jobs}")),
        ("more", "package", single("build-package", BUILD, [], f"tests/suite/compile package {jobs}")),
        ("more", "qemu", single("qemu-image", BUILD, package, f"cluster-tests/qemu/image build/qemu {inputs.PACKAGE}")),
        ("rest", "build", single("build-clang", BUILD, [], f"tests/suite/compile clang {jobs}")),
        ("more", "package", single("package-files", BACKGROUND, package, f"tests/cli/installed {inputs.PACKAGE}")),
        ("more", "package", single("package-units", BACKGROUND, package, f"tests/cli/units {inputs.PACKAGE}")),
        ("more", "package", single("package-lintian", BACKGROUND, package, f"lintian --fail-on=error,warning {inputs.PACKAGE}")),
        ("more", "package", single("rpm-spec", BACKGROUND, [], "tests/rpm/lint")),
        *(("rest", "package", group) for dlm in ("with", "without") for group in rpm(dlm)),
        ("more", "lint", single("lint-selftest", BUILD, [], "tests/lint/selftest")),
        ("more", "uml", single("sequences-selftest", BACKGROUND, [], "cluster-tests/sequences/selftest")),
        (widest, "lint", Group("lint", BACKGROUND, gcc, lambda: linters(jobs, *shallow))),
        ("default", "sim", Group("sim", BACKGROUND, gcc, lambda: meson_tests(GCC, "sim -slow", jobs, has_deadlines=False))),
        ("more", "sim", Group("sim-slow", BACKGROUND, gcc, lambda: meson_tests(GCC, "sim slow", jobs, has_deadlines=False))),
        ("more", "unit", Group("leaks", BACKGROUND, gcc, lambda: leak_tests(jobs))),
        ("rest", "model", Group("model", BACKGROUND, [], lambda: searches("--short", jobs))),
        ("rest", "sim", Group("mutants", BACKGROUND, gcc, lambda: mutants(jobs))),
        ("rest", "sim", Group("sim-rest", BACKGROUND, gcc, lambda: meson_tests(GCC, "sim-rest", jobs, has_deadlines=False))),
        ("rest", "model", Group("model-rest", BACKGROUND, [], lambda: searches("--rest", min(jobs, LARGE_SEARCHES)))),

        ("quick", "unit", Group("unit-quick", FOREGROUND, gcc, lambda: meson_tests(GCC, "unit -slow", jobs))),
        ("quick", "sim", single("simulate", BUILD, gcc, f"{GCC}/tests/sim/simulate --seeds=1..150 --jobs={jobs}")),
        ("quick", "sim", single("simulate-external", BUILD, gcc, f"{GCC}/tests/sim/external/simulate-external --seeds=1..100")),
        *([("quick", "lint", Group("lint-changed", BUILD, gcc, lambda: linters(jobs, *changed)))] if changed else []),
    ]


def groups(jobs: int, scopes: set[str], parts: Sequence[str]) -> list[Group]:
    """Those of these scopes and parts, and those that they need."""
    rows = table(jobs, scopes)
    wanted = {group.name for scope, part, group in rows if scope in scopes and part in parts}
    while needed := {name for _, _, group in rows if group.name in wanted for name in group.needs} - wanted:
        wanted |= needed
    return [group for _, _, group in rows if group.name in wanted]
