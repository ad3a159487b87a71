# SPDX-License-Identifier: GPL-2.0-or-later
"""The files that the tests depend on, as glob patterns. A superfluous one costs time; a missing one hides a failure."""

import os
import re
from functools import cache
from pathlib import Path

# Of every test: the versions of the system's packages, and the code that decides what a pass is.
COMMON = ["/var/lib/dpkg/status", "tests/suite/results.py", "tests/suite/step.py"]
PACKAGE = "build/mirrorlogd.deb"
C_SOURCES = [f"{folder}/**/*.[ch]" for folder in ("common", "protocol", "daemon", "contrib", "tests", "cluster-tests")]
MUTANT = [*C_SOURCES, "tests/mutation/run", "tests/mutation/*.py", "tests/sim/stories", "tests/**/meson.build"]
UML_LIBRARY = "cluster-tests/uml/umlcluster"
FIXTURES = "cluster-tests/uml/fixtures"
UML_SUPPORT = ["cluster-tests/*.py", "cluster-tests/uml/*.c"]
UML_HARNESS = [*UML_SUPPORT, UML_LIBRARY]
NETNS_HARNESS = [*UML_HARNESS, "cluster-tests/netns"]
QEMU = [*UML_HARNESS, "cluster-tests/qemu", PACKAGE, "contrib/man/*.7",
        "build/qemu/base-*/vmlinuz", "build/qemu/base-*/root/var/lib/dpkg/status"]
INSTALLED = [f"contrib/{name}"
             for name in ("meson.build", "completion", "debian", "ocf", "prometheus", "scsi", "sos", "systemd", "udev")]

# These build their packages themselves.
PLATFORMS = [*(f"{folder}/**/{name}" for folder in ("common", "protocol", "daemon", "contrib", "tests/unit")
               for name in ("*.[ch]", "meson.build")), "meson.build", "meson_options.txt", "tests/meson.build",
             *INSTALLED, *UML_HARNESS, "contrib/package", "cluster-tests/platforms", "cluster-tests/benchmark"]


def programs(build: str) -> list[str]:
    return [f"{build}/daemon/mirrorlogd", f"{build}/daemon/ctl/mirrorlogctl", f"{build}/contrib/notify/mirrorlog-notify"]


def contracts(build: str) -> list[str]:
    return [f"{build}/tests/contracts/{name}" for name in ("kernel", "disk_facts", "*_real", "*_fake")]


def netns(build: str) -> list[str]:
    built = [f"{build}/cluster-tests/netns/{name}" for name in ("kernel_stand_in", "sync_death.so")]
    return [*programs(build), *built, *NETNS_HARNESS]


def meson_test(directory: str, command: list[str], suites: set[str]) -> list[str]:
    """A compiled test reads only what its command names. A script may read the whole tree, so only the slow ones are recorded."""
    paths = (os.path.join(directory, word.split("=")[-1]) for word in command)
    named = [os.path.relpath(path) for path in paths if os.path.exists(path)]
    if os.path.relpath(command[0]).startswith("build/"):
        return named
    if "slow" in suites and "source" not in suites:
        return [*named, "tests/cli", "protocol/**/*.h", "contrib/fence", "contrib/man/*.7", *INSTALLED, *NETNS_HARNESS]
    return []


@cache
def imported_names(source: str) -> set[str]:
    statements = re.findall(r"^[ \t]*(?:from (\S+) )?import (\([^)]*|.*)", source, re.M)
    return set(re.findall(r"\w+", " ".join(part for statement in statements for part in statement)))


def closure(modules: set[Path], neighbors: dict[Path, set[Path]]) -> set[Path]:
    while more := {neighbor for module in modules for neighbor in neighbors[module]} - modules:
        modules = modules | more
    return modules


def modules_of(test: str, sources: dict[Path, str]) -> set[Path]:
    """The module that defines this test and those that it imports, directly or not."""
    names = {path: path.parent.name if path.stem == "__init__" else path.stem for path in sources}
    imports = {path: {other for other, name in names.items() if name in imported_names(source)} for path, source in sources.items()}
    importers = {path: {other for other in sources if path in imports[other]} for path in sources}
    functions = {path for path, source in sources.items() if f"\ndef {test}(" in source}
    # Every module that imports a suite may add cases to it.
    suites = closure({path for path, source in sources.items() if f'Suite("{test}"' in source}, importers)
    return closure(functions | suites, imports) or set(sources)


def uml_test(name: str, build: str) -> list[str]:
    sources = {path: path.read_text(encoding="utf-8") for path in Path("cluster-tests/uml").rglob("*.py")}
    modules = modules_of(name, sources)
    text = "".join(sources[path] for path in modules)
    manuals = [page for page in Path("contrib/man").glob("*.[0-9]") if page.name in text]
    # The nodes run these, so no import need show them.
    scripts = [path for path in Path(UML_LIBRARY).iterdir() if path.is_file() and os.access(path, os.X_OK)]
    return [*programs(build), f"{build}/contrib", *INSTALLED, *UML_SUPPORT, "cluster-tests/uml/run", f"{UML_LIBRARY}/debian.py",
            "cluster-tests/shortcut-hazards", "cluster-tests/buffered-writers",
            *map(str, [*modules, *scripts, *manuals]), *([PACKAGE] if "options.package" in text else []),
            *([FIXTURES] if Path(UML_LIBRARY, "fixtures.py") in modules else []),
            *(["tests/rpm/build", "contrib/rpm"] if "tests/rpm" in text else []),
            *(["tests/port/real_legs", f"{build}/tests/port/leg_operation"] if "tests/port/real_legs" in text else []),
            *(contracts(build) if "tests/contracts" in text else [])]
