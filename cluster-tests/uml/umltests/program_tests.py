# SPDX-License-Identifier: GPL-2.0-or-later
"""Programs of other projects check the data: fio on GFS2 and OCFS2, and PostgreSQL."""

from umlcluster import checks
from umlcluster.busy import DISK_BROKEN, Busy
from umlcluster.checks import CheckError
from umlcluster.cluster import on_each
from umlcluster.external.dlm import dlm_start
from umlcluster.fencing import PowerSwitch
from umlcluster.lab import needs, test, wait_until

from .shortcut_tests import routed_regions, write_counts

SLOW_SECONDS = 400
DEVICE, MOUNT_POINT = "/dev/mapper/data", "/tmp/m"


class Programs(Busy):
    """With DLM fencing. The test's programs take the place of the writers."""

    def __init__(self, lab, node_count, **arguments):
        self.switch = None
        super().__init__(lab, node_count, token_ms=10000, fencing="dlm", **arguments)
        self.allowed = DISK_BROKEN + "|dlm: "

    def prepare(self, nodes):
        self.switch = self.switch or PowerSwitch(self.cluster)
        dlm_start(self.cluster, nodes)

    def write(self, *nodes):
        pass

    def leg_fails(self, disk):
        on_each(lambda node: self.mirror.disk_break(node, disk), self.alive)
        wait_until(f"{disk} is out", lambda: disk not in self.mirror.legs())

    def faults(self, writers, progress_wait):
        """The other leg fails and is re-added, and the source fails and is replaced. Each fault begins while writes are routed,
        and a daemon is killed during each rebuild."""
        source, other = self.mirror.source_and_other()
        for disk, victim in ((other, writers[0]), (source, self.alive[-1])):
            leg = str(self.mirror.leg_disks().index(disk))
            for node in writers:
                wait_until(f"{node.name} uses the write shortcut",
                           lambda node=node: routed_regions(self, node) and write_counts(node)[0], SLOW_SECONDS, poll_seconds=1)
            self.leg_fails(disk)
            progress_wait()
            on_each(lambda node, disk=disk: self.mirror.disk_mend(node, disk), self.alive)
            words = ("re-add", "data", leg) if disk == other else ("replace", "data", leg, self.mirror.disk_device("spare"))
            self.mirror.tell(self.alive[-1], *words)
            self.daemons[victim].kill()
            self.daemons_start([victim])
            self.good_wait()
            progress_wait()

    def check_at_rest(self):
        self.good_wait()
        checks.check_legs_equal(self.mirror)
        checks.check_complaints(self.alive, self.allowed)
        checks.check_daemons(self.daemons[node] for node in self.alive)


def fio_line(node, number, option=""):
    """Each block holds its offset, the node and the number of the pass, so one of an earlier pass does not verify."""
    return (f"fio {option} --thread --directory={MOUNT_POINT} --rw=randwrite --size=2m --verify=pattern --verify_fatal=1 "
            f'--verify_state_save=0 --verify_pattern=%o\\"{node.name}-{number}\\" --randseed={number} --minimal '
            f"--name={node.name}-direct --bs=4k --direct=1 --ioengine=libaio --iodepth=4 "
            f"--name={node.name}-buffered --bs=16k --fsync=8 --end_fsync=1")


def fio_on(programs, prepare, mkfs, mount, fsck):
    nodes = programs.nodes
    on_each(lambda node: node.shell(prepare), nodes)
    nodes[0].shell(f"echo y | {mkfs} {DEVICE}", seconds=SLOW_SECONDS)
    for node in nodes:
        node.shell(f"mkdir {MOUNT_POINT}; mount -n -i {mount} {DEVICE} {MOUNT_POINT}")
    loop = "until [ -e /tmp/stop ]; do i=$((i + 1)); {} >&2; echo $i; done"
    loops = {node: node.start("nice", "bash", "-ec", loop.format(fio_line(node, "$i"))) for node in nodes}

    def passes(node):
        if loops[node].status():
            loops[node].check(0)
        return len(loops[node].stdout().split())

    def progress_wait():
        before = {node: passes(node) for node in nodes}
        wait_until("fio verifies another pass", lambda: all(passes(node) > before[node] for node in nodes), SLOW_SECONDS)

    programs.faults(nodes, progress_wait)
    on_each(lambda node: node.run("touch", "/tmp/stop"), nodes)
    for node, reader in zip(nodes, reversed(nodes)):
        loops[node].check(SLOW_SECONDS)
        reader.shell(fio_line(node, passes(node), "--verify_only"), seconds=SLOW_SECONDS)
        if reader.start("bash", "-c", fio_line(node, passes(node) - 1, "--verify_only")).wait(SLOW_SECONDS) == 0:
            raise CheckError("fio does not notice old data")
    on_each(lambda node: node.run("umount", "-n", MOUNT_POINT), nodes)
    programs.check_at_rest()
    nodes[0].shell(f"{fsck} {DEVICE}", seconds=SLOW_SECONDS)
    programs.lab.note(f"{sum(map(passes, nodes))} passes")


@test
def fio_on_gfs2(lab):
    """Two nodes write and verify files on GFS2 through leg failures, rebuilds and daemon kills, and then verify each other's."""
    fio_on(Programs(lab, 2, leg_mib=96), "modprobe -d /run/modules gfs2", "mkfs.gfs2 -q -K -p lock_dlm -t demo:data -j 2 -J 8",
           "-t gfs2", "fsck.gfs2 -n")


@test
@needs("ocfs2-tools")
def fio_on_ocfs2(lab):
    """The same on OCFS2."""
    fio_on(Programs(lab, 2, leg_mib=96),
           "modprobe -d /run/modules -a ocfs2 ocfs2_stack_user; echo pcmk >/sys/fs/ocfs2/cluster_stack",
           "mkfs.ocfs2 -q -F --nodiscard -b 4k -C 4k -N 2 -J size=8M --cluster-stack=pcmk --cluster-name=demo",
           "-t ocfs2 -o cluster_stack=pcmk,heartbeat=none", "fsck.ocfs2 -fn")


POSTGRES = f"""
PATH=$(ls -dv /usr/lib/postgresql/*/bin | tail -n 1):$PATH
export PGDATA={MOUNT_POINT}/pg
export PGHOST=/tmp PGUSER=nobody PGDATABASE=postgres
server() {{ setpriv --reuid nobody --regid nogroup --clear-groups "$@"; }}
cd /tmp
"""
MOUNT = f"modprobe -d /run/modules ext4; mkdir -p {MOUNT_POINT}; mount -n {DEVICE} {MOUNT_POINT}\n"
# Little memory and a short log make the server write and read its tables all the time.
START = """rm -f $PGDATA/postmaster.pid
options='-k /tmp -c listen_addresses= -c shared_buffers=2MB -c max_wal_size=8MB -c min_wal_size=2MB'
server pg_ctl -l /tmp/pg.log -t 300 -w -o "$options" start
"""
CREATE = f"""mkfs.ext4 -q -b 4096 -E nodiscard {DEVICE}
{MOUNT}
install -d -o nobody $PGDATA
server initdb --data-checksums --wal-segsize=1 --no-sync
sync -f $PGDATA
{START}
pgbench --initialize --quiet
psql -c 'create table acknowledged (number int)'
"""
# psql prints each number once its transaction is committed.
INSERT = "seq -f 'insert into acknowledged values (%.0f) returning number; select from pg_sleep(0.1);' 100000 | psql -Atq"
BALANCES = ("select (select sum(delta) from pgbench_history), (select sum(abalance) from pgbench_accounts), "
            "(select sum(tbalance) from pgbench_tellers), (select sum(bbalance) from pgbench_branches)")
STOP = f"server pg_ctl -t 300 -w stop; server pg_checksums --check; umount -n {MOUNT_POINT}; e2fsck -fn {DEVICE}"


def database_check(node, acknowledged):
    """Starts the server, compares its contents, stops it, and checks the checksums and the file system. Returns the balance."""
    node.shell(POSTGRES + MOUNT + START, seconds=SLOW_SECONDS)
    if lost := acknowledged - set(node.shell(POSTGRES + "psql -Atc 'select number from acknowledged'").split()):
        raise CheckError(f"committed rows are lost: {checks.few(lost)}")
    balances = set(node.shell(POSTGRES + f"psql -Atc '{BALANCES}'", seconds=SLOW_SECONDS).strip().split("|"))
    if len(balances) != 1:
        raise CheckError(f"the balances differ: {balances}")
    node.shell(POSTGRES + STOP, seconds=SLOW_SECONDS)
    return balances


@test
@needs("postgresql")
def postgres_failover(lab):
    """PostgreSQL with checksums runs through the same faults, and then its node dies. Another finds every commit, on either leg."""
    programs = Programs(lab, 3, leg_mib=160)
    first, second, _ = programs.nodes
    first.shell(POSTGRES + CREATE, seconds=2 * SLOW_SECONDS)
    clients = [first.start("bash", "-ec", POSTGRES + line) for line in (INSERT, "pgbench --no-vacuum --client=3 --time=3600")]

    def acknowledged():
        return set(clients[0].stdout().split("\n")[:-1]) - {""}

    def progress_wait():
        before = len(acknowledged())
        wait_until("more transactions", lambda: len(acknowledged()) > before + 20, SLOW_SECONDS)
        if ended := [f"{client}: {client.stderr()}" for client in clients if client.status() is not None]:
            raise CheckError(f"a client has ended: {ended}")

    programs.faults([first], progress_wait)
    programs.kill(first)
    wait_until("the node is fenced", lambda: programs.switch.cuts)
    balance = database_check(second, acknowledged())
    programs.check_at_rest()
    programs.leg_fails(programs.mirror.source_and_other()[0])
    if database_check(second, acknowledged()) != balance:
        raise CheckError("the other leg has another balance")
    lab.note(f"{len(acknowledged())} commits on record")
