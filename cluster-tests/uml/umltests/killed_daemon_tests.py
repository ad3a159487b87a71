# SPDX-License-Identifier: GPL-2.0-or-later
"""A daemon that is killed while a disk hangs cannot exit, and must be replaced all the same."""

import time

from umlcluster.busy import Busy
from umlcluster.checks import CheckError
from umlcluster.daemon import stop_quietly
from umlcluster.external.expect import expect_equal
from umlcluster.lab import Lab, test, wait_until
from umlcluster.pacemaker import programs_install
from umlcluster.status_watch import REQUEST, SOCKET

from .package_tests import AGENT, SYSTEM_SECONDS, Service

LIMIT_SECONDS = 10
MONITOR_SECONDS = 2  # the interval that the agent advises without systemd
KILL = "kill -KILL $(cat /run/mirrorlogd.pid)"
RUN_AGENT = f"PATH=/usr/local/sbin:$PATH OCF_ROOT=/usr/lib/ocf OCF_RESOURCE_INSTANCE=test OCF_RESKEY_CRM_meta_interval=2000 {AGENT}"


def is_replaced(service: Service, old: str) -> bool:
    """The first answer may still be one of the old daemon."""
    if not service.node.ask(SOCKET, REQUEST, SYSTEM_SECONDS):
        return False
    return service.node.run("cat", "/run/mirrorlogd.pid").strip() != old and service.running()


def replace_while_disk_hangs(busy: Busy, service: Service, what: str, script: str) -> None:
    node, (_, disk) = busy.nodes[0], busy.mirror.source_and_other()
    old = node.run("cat", "/run/mirrorlogd.pid").strip()
    waiting = f"grep -l '^State:.D' /proc/{old}/task/*/status || true"
    busy.mirror.disk_hang(node, disk)
    wait_until("the daemon's I/O hangs", lambda: service.mirror_status("data")["reason"] == "disk")
    begin = time.monotonic()
    command = service.start_in_system("sh", "-c", script)
    wait_until("the next daemon answers", lambda: is_replaced(service, old), SYSTEM_SECONDS)
    seconds = time.monotonic() - begin
    command.check(SYSTEM_SECONDS)
    busy.lab.note(f"{what}: replaced after {seconds:.1f} s")
    if seconds > LIMIT_SECONDS:
        raise CheckError(f"{what}: the daemon was replaced after {seconds:.1f} s")
    expect_equal("the old process has I/O in flight", bool(service.run_in_system("sh", "-c", waiting)), True)
    status = wait_until("the next daemon knows the mirror", lambda: service.mirror_status("data"))
    expect_equal("it has taken the mirror over under that I/O", status["active"], False)
    busy.mirror.disk_mend(node, disk)
    busy.good_wait()
    busy.load.progress_wait(busy.nodes)


@test
def killed_while_disk_hangs(lab: Lab) -> None:
    """systemd and the resource agent each start the next daemon in time, and no write is lost."""
    programs_install(lab)
    busy = Busy(lab, node_count=1, leg_mib=16)
    node = busy.nodes[0]
    # What systemd misses in these kernels. And the kernel repeats a request that has waited 15 s for the hanging disk.
    busy.allowed = "autofs4|kbrequest|Request timed out"
    service = Service(node)
    service.run_in_system("cp", "/run/machine-id", "/etc")
    stop_quietly(busy.daemons[node])
    busy.daemons[node] = service
    service.systemctl("start")
    busy.good_wait()
    replace_while_disk_hangs(busy, service, "daemon killed", KILL)
    replace_while_disk_hangs(busy, service, "reload", "systemctl reload mirrorlogd")
    replace_while_disk_hangs(busy, service, "main process killed", "systemctl kill --kill-who=main --signal=KILL mirrorlogd")
    expect_equal("restarts by systemd", service.systemctl("show", "--property=NRestarts", "--value"), "2")
    replace_while_disk_hangs(busy, service, "agent with systemd", f"{KILL}; {RUN_AGENT} monitor")
    service.run_in_system("sh", "-c", f"systemctl stop mirrorlogd; mv /run/systemd/system /run/systemd/hidden; {RUN_AGENT} start")
    busy.good_wait()
    replace_while_disk_hangs(busy, service, "agent alone", f"{KILL}; sleep {MONITOR_SECONDS}; {RUN_AGENT} monitor")
    busy.end()
