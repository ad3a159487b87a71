# SPDX-License-Identifier: GPL-2.0-or-later
"""The tests that `run` knows. Each boots one testbed and runs many cases on it, because a boot takes longer than a case."""

import os
import time
import traceback

from umlcluster.checks import CheckError
from umlcluster.external.testbed import Testbed
from umlcluster.lab import test
from umlcluster.machines import STATE_DIR


class Suite:
    """Registers a test. repeats: suites whose cases it runs after its own. arguments: for Testbed.boot()."""

    def __init__(self, name, description, repeats=(), **arguments):
        self._repeats = repeats
        self._name = name
        self._arguments = arguments
        self._cases = []

        def run(lab):
            self._run(lab)

        run.__name__, run.__doc__ = name, description
        test(run)

    def case(self, *variants):
        """Adds function(testbed) as a case, or function(testbed, variant) for each variant."""

        def add(function):
            for arguments in [(variant,) for variant in variants] or [()]:
                name = ":".join([function.__name__, *(str(argument).replace(" ", ",") for argument in arguments)])
                self._cases.append((name, function, arguments))
            return function

        return add

    def _run(self, lab):
        """A case that fails may leave anything behind, so the next one gets a new testbed."""
        known = self._cases + [case for suite in self._repeats for case in suite._cases]
        cases = [case for case in known if not lab.options.case or {case[0], case[1].__name__} & set(lab.options.case)]
        if not cases:
            raise CheckError("it has no such case")
        testbed, failed = None, []
        for name, function, arguments in cases:
            if testbed and testbed.alive != list(testbed.nodes):
                testbed.cluster.close()
                testbed = None
            testbed = testbed or Testbed.boot(lab, **self._arguments)
            start = time.monotonic()
            try:
                function(testbed, *arguments)
                testbed.end_case()
                print(f"    ok {name} ({time.monotonic() - start:.1f} s)", flush=True)
            except Exception as error:  # pylint: disable=broad-except
                lines = [frame.lineno for frame in traceback.extract_tb(error.__traceback__) if frame.name == function.__name__]
                where = f", line {lines[0]}" if lines else ""
                print(f"    FAILED {name}{where}: {type(error).__name__}: {error}", flush=True)
                if lab.options.logs:
                    testbed.cluster.logs_copy(os.path.join(lab.options.logs, self._name, name))
                testbed.cluster.close()
                testbed = None
                failed.append(name)
        lab.note(f"{len(cases)} cases")
        if failed:
            raise CheckError(f"failed cases: {' '.join(failed)}")


SYNC = Suite("external_sync", "External tables on one node: resync, status, and the format of the log device.")
RELOAD = Suite("external_reload", "External tables on one node: reloads, suspends, and tables that are refused.")
FAULTS = Suite("external_faults", "External tables on one node: the daemon, a leg or the log device fails.",
               options=[f"--state-dir={STATE_DIR}"])  # fmt: skip
ALONE = Suite("external_alone", "External tables with --cluster=none.", cluster_kind="none")
STORED = Suite("external_stored", "A log device that each release has left dirty is resynced.", cluster_kind="none")
STORED_RECORDS = Suite("external_stored_records", "The record of legs and the pending resync of each release are honoured.",
                       cluster_kind="none", options=[f"--state-dir={STATE_DIR}"])  # fmt: skip
LVM = Suite("external_lvm", "The operations of LVM 2.02 on one node, replayed with dmsetup.")
LVM_CLUSTER = Suite("external_lvm_cluster", "The operations of LVM 2.02 on three nodes.", node_count=3, fencing="dlm")
DLM = Suite("external_dlm", "External tables on three nodes with DLM: daemons restart, nodes are fenced.",
            node_count=3, fencing="dlm")  # fmt: skip
QUORUM = Suite("external_quorum", "External tables on three nodes with --fencing=none: quorum, confirm-dead, reloads.",
               node_count=3)  # fmt: skip
MANUAL = Suite("external_manual", "The procedures of mirrorlog-external(7) on three nodes.", node_count=3,
               options=[f"--state-dir={STATE_DIR}"])  # fmt: skip
ASSUME = Suite("external_assume", "External tables on three nodes with --fencing=assume.", node_count=3, fencing="assume")
USABLE = Suite("external_usable", "External tables on one node: reads and writes during a resync.")
USABLE_CLUSTER = Suite("external_usable_cluster", "The same on three nodes, which may also be absent or crash.", node_count=3)
# Few cases last for the default linger time, so marks expire mainly in these two.
LINGER = Suite("external_linger", "The cases of one node, with --linger=1.", repeats=(SYNC, RELOAD, LVM), options=["--linger=1"])
LINGER_CLUSTER = Suite("external_linger_cluster", "The same for the cases of three nodes with DLM.",
                       repeats=(LVM_CLUSTER, DLM), node_count=3, fencing="dlm", options=["--linger=1"])  # fmt: skip
UPGRADE = Suite("external_upgrade", "External tables on three nodes, some of which run the previous release.", node_count=3)
LEGS = Suite("external_legs", "External tables on one node: failed copies, missed writes, and wrong legs or log devices.")
LEGS_CLUSTER = Suite("external_legs_cluster", "The same on two nodes, which may also disagree.", node_count=2)
LEGS_SHORT = Suite("external_legs_short", "One case of each topic of external_legs_cluster.", node_count=2)
VERIFY = Suite("external_verify", "External tables on two nodes: verify and wait.", node_count=2,
               options=[f"--state-dir={STATE_DIR}"])  # fmt: skip
OLD_KERNEL = Suite("external_old_kernel", "The cases of one node, with leg errors read as before Linux 5.18.",
                   repeats=(SYNC, FAULTS, LEGS), options=["--no-measurement", f"--state-dir={STATE_DIR}"])  # fmt: skip
OLD_KERNEL_SHORT = Suite("external_old_kernel_short", "A failed flush, with leg errors read as before Linux 5.18.",
                         cluster_kind="none", options=["--no-measurement"])  # fmt: skip


def legs_case(*variants):
    """Adds a case for one node and for two."""
    return lambda function: LEGS.case(*variants)(LEGS_CLUSTER.case(*variants)(function))
