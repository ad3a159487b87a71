# SPDX-License-Identifier: GPL-2.0-or-later
"""mirrorlogctl check-setup with real kernels, daemons, LVM and multipath maps. tests/cli/check-setup has the other cases."""

import json

from umlcluster.checks import expect
from umlcluster.daemon import Daemon
from umlcluster.external.dlm import dlm_start
from umlcluster.external.testbed import Testbed
from umlcluster.guest import BUILD, MODULE_ROOT
from umlcluster.lab import Lab, needs, test
from umlcluster.mirror import Mirror
from umlcluster.node import Node

from .shared_lvm_tests import LVM_CONF

CTL = f"{BUILD}/mirrorlogctl"
LIMIT_SECONDS = 180
HIDING = 'devices { global_filter = ["r|/dev/mapper/data|"] }'
RESOURCES = """<resources>
  <clone id="storage-clone"><group id="storage">
    <primitive id="daemon" class="ocf" provider="mirrorlog" type="daemon"/>
    <primitive id="data" class="ocf" provider="mirrorlog" type="mirror">
      <instance_attributes id="a"><nvpair id="a1" name="name" value="data"/></instance_attributes>
    </primitive>
  </group></clone>
  <primitive id="files" class="ocf" provider="heartbeat" type="Filesystem">
    <instance_attributes id="b"><nvpair id="b1" name="device" value="/dev/mapper/my--vg-files"/></instance_attributes>
    <meta_attributes id="c"><nvpair id="c1" name="target-role" value="Stopped"/></meta_attributes>
  </primitive>
</resources>"""


def expect_findings(node: Node, *wanted: str, unchecked: str = "", env: dict[str, str] | None = None) -> list[str]:
    """Requires exactly these CODE:SUBJECT, although the nodes have no mailer. Returns their advice."""
    command = node.start(CTL, "check-setup", "--json", env=env)
    command.wait(LIMIT_SECONDS)
    report = json.loads(command.stdout())
    found = {f"{each['code']}:{each['subject']}": each["help"] for each in report["findings"] if each["code"] != "notifications"}
    expect(f"the findings in {report}", sorted(found), sorted(wanted))
    expect(f"{report} says: {unchecked}", unchecked in str(report["unchecked"]), True)
    return list(found.values())


def configure(node: Node, options: str) -> None:
    node.shell(f"echo 'MIRRORLOGD_OPTIONS={options}' >/etc/default/mirrorlogd")


def check_shared_device(node: Node) -> None:
    node.shell(f"""{CTL} destroy data
        dmsetup create pool --table '0 30720 linear /dev/mapper/b1 0'
        dmsetup create one --table '0 15360 linear /dev/mapper/pool 0'
        dmsetup create two --table '0 15360 linear /dev/mapper/pool 15360'""")
    said = node.shell(f"{CTL} create data --leg /dev/mapper/one --leg /dev/mapper/two 2>&1")
    expect(f"`create` names the shared device: {said}", "both lie on pool" in said, True)
    expect_findings(node, "shared-device:data")
    node.shell(f"{CTL} destroy data")


def check_modules(node: Node) -> None:
    node.run("rmmod", "dm-delay")
    node.shell(f"mount -n -t overlay -o lowerdir={MODULE_ROOT}/lib:/usr/lib none /usr/lib")
    expect_findings(node, "kernel-module:dm-delay")
    node.shell(f"mount -n --bind {MODULE_ROOT}/lib/modules /usr/lib/modules")
    expect_findings(node)
    node.shell("test ! -e /sys/module/dm_delay")
    node.shell("mkdir -p /etc/modprobe.d; echo install dm-delay /bin/false >/etc/modprobe.d/no.conf")
    expect_findings(node, "kernel-module:dm-delay")


@test
@needs("multipath-tools")
def setup_of_a_host(lab: Lab) -> None:
    """Without a daemon, check-setup finds disks that queue for ever, legs on one device, and missing or forbidden modules."""
    (node,) = lab.cluster(1, corosync=False, leg_mib=16).nodes
    node.make_etc_writable()
    configure(node, "--cluster=none")
    expect_findings(node)
    node.shell(f"""modprobe -d {MODULE_ROOT} -a sd_mod dm-multipath dm-round-robin
        modprobe -d {MODULE_ROOT} scsi_debug dev_size_mb=16 add_host=2 per_host_store=1 delay=0
        until [ -b /dev/sda -a -b /dev/sdb ]; do sleep 0.2; done
        for disk in a b; do
            table="0 32768 multipath 1 queue_if_no_path 0 1 1 round-robin 0 1 1 /dev/sd$disk 1"
            dmsetup create $disk --uuid mpath-$disk --table "$table"
        done
        dmsetup create b1 --uuid part1-mpath-b --table '0 30720 linear /dev/mapper/b 2048'
        {CTL} create data --leg /dev/mapper/a --leg /dev/mapper/b1""")
    expect_findings(node, "endless-queueing:/dev/mapper/b1")
    configure(node, "--cluster=none --hang-timeout=0")
    node.shell("dmsetup message b 0 fail_if_no_path")
    expect_findings(node, "endless-queueing:/dev/mapper/a")
    configure(node, "--cluster=none")
    node.shell("dmsetup message a 0 fail_if_no_path")
    check_shared_device(node)
    check_modules(node)


@test
def setup_of_external_tables(lab: Lab) -> None:
    """check-setup reports legs on one disk and tables that ignore errors, but no pvmove."""
    testbed = Testbed.boot(lab, cluster_kind="none")
    node = testbed.node
    node.make_etc_writable()
    configure(node, "--cluster=none")
    first, beside = (volume.number for volume in testbed.add_volumes("a", "b"))
    node.shell(f"""modprobe -d {MODULE_ROOT} sd_mod; modprobe -d {MODULE_ROOT} scsi_debug dev_size_mb=16 delay=0
        until [ -b /dev/sda ]; do sleep 0.2; done""")
    for uuid, second, features, wanted in (
        ("sound", "/dev/sda", "1 handle_errors", []),
        ("one-disk", beside, "1 handle_errors", ["shared-device:m"]),
        ("plain", "/dev/sda", "", ["external-table:m"]),
        ("LVM-x-pvmove", beside, "", []),
    ):
        log = f"userspace 4 {uuid} clustered-core 32 nosync"
        node.run("dmsetup", "create", "m", "--table", f"0 1024 mirror {log} 2 {first} 0 {second} 0 {features}")
        expect_findings(node, *wanted)
        node.run("dmsetup", "remove", "--retry", "m")


def check_lvm_setting(node: Node, setting: str, activates: bool) -> None:
    node.shell(f"echo '{setting}' >/etc/lvm/lvmlocal.conf")
    state = node.shell("""lvm pvscan --cache --activate ay /dev/mapper/data >&2
        dmsetup ls; dmsetup remove my--vg-files >&2 || true; rm -rf /run/lvm/*_online""", seconds=LIMIT_SECONDS)
    expect(f"LVM activates the volume with {setting}", "my--vg-files" in state, activates)
    expect_findings(node, *["autoactivation:my-vg"] if activates else [])


@test
@needs("lvm2-lockd")
def setup_of_lvm(lab: Lab) -> None:
    """For each form of LVM's settings, check-setup reports autoactivation exactly if LVM does activate the volume."""
    cluster = lab.cluster(1, leg_mib=16)
    mirror, (node,) = Mirror(cluster), cluster.nodes
    node.make_etc_writable()
    node.shell("""printf '%s\\n' MIRRORLOGD_OPTIONS=--fencing=none MIRRORLOGD_ACCEPT=fencing-mode >/etc/default/mirrorlogd""")
    daemon = Daemon(node, fencing="none")
    daemon.start()
    daemon.ready_wait()
    mirror.create(node, "--assume-clean")
    mirror.activate(node)
    node.shell(LVM_CONF + "vgcreate -s 1M my-vg /dev/mapper/data; lvcreate -an -Zn -l 1 -n files --addtag ha --addtag db my-vg")
    for setting, activates in (
        ('activation { auto_activation_volume_list = [ "root" ] }', False),
        ('activation { auto_activation_volume_list = [ "my-vg/files" ] }', True),
        ("activation { auto_activation_volume_list = [] }", False),
        ('activation { volume_list = [ "@node1" ] }', False),
        ('activation { volume_list = "@ha" } report { list_item_separator = ";" }', True),
        ('activation { volume_list = [ "@*" ] }', False),
        ('activation { volume_list = [ "@*" ] } tags { ha {} } log { prefix = "lvm: " command_names = 1 }', True),
        ("tags { hosttags = 1 }", False),
        ('global { event_activation = "Off" }', False),
        ('global { event_activation = "on" }', True),
    ):
        check_lvm_setting(node, setting, activates)


def check_users_of_a_volume(node: Node) -> None:
    node.shell("""lvchange --activate y my-vg/files; mkswap /dev/mapper/my--vg-files; swapon /dev/mapper/my--vg-files
        mkdir -p /dev/disk/by-label; ln -s /dev/mapper/my--vg-files /dev/disk/by-label/files
        echo LABEL=files /mnt xfs defaults >/etc/fstab""")
    expect_findings(node, "swap:data", "cloned-mount:/mnt")
    node.shell("swapoff /dev/mapper/my--vg-files; lvchange --activate n my-vg/files")
    expect_findings(node, unchecked="/etc/fstab names LABEL=files")


def check_volume_groups(node: Node) -> None:
    node.shell(LVM_CONF + "vgcreate -s 1M my-vg /dev/mapper/data; lvcreate -an -Zn -l 1 -n files --addtag ha my-vg")
    expect_findings(node, "autoactivation:my-vg")
    for setting in HIDING, "global { event_activation = 0 }":
        node.shell(f"echo '{setting}' >/etc/lvm/lvmlocal.conf")
        expect_findings(node)
    node.shell("""echo 'activation { auto_activation_volume_list = ["root", "@h"] }' >/etc/lvm/lvmlocal.conf""")
    expect_findings(node)
    node.shell("sed -i s/@h/@ha/ /etc/lvm/lvmlocal.conf")
    node.shell(*expect_findings(node, "autoactivation:my-vg"))
    node.file_put("cib.xml", node.run("cibadmin", "--empty").replace("<resources/>", RESOURCES))
    expect_findings(node, "resource-order:data/files", "resource-colocation:data/files", "start-timeout:data",
                    "daemon-group:storage-clone", "quorum-policy:no-quorum-policy", env={"CIB_file": "/run/share/cib.xml"})
    check_users_of_a_volume(node)
    node.shell(f"echo '{HIDING}' >/etc/lvm/lvmlocal.conf")
    expect_findings(node, "volume-group:my-vg")
    node.shell(": >/etc/lvm/lvmlocal.conf; vgchange --setautoactivation y my-vg; vgchange --yes --systemid node2 my-vg")
    node.shell(expect_findings(node, "autoactivation:my-vg", "volume-group:my-vg")[0])
    expect_findings(node, "autoactivation:my-vg")


@test
@needs("lvm2-lockd")
def setup_of_a_cluster(lab: Lab) -> None:
    """check-setup compares the nodes, judges the safe start and volume groups, and ends although a disk hangs."""
    cluster = lab.cluster(2, leg_mib=16)
    mirror, (node, peer) = Mirror(cluster), cluster.nodes
    node.make_etc_writable()
    node.run("corosync-cmapctl", "-s", "quorum.two_node", "u8", "1")
    dlm_start(cluster, cluster.nodes)
    own = Daemon(node, fencing="dlm")
    own.start()
    own.ready_wait()
    mirror.create(node, "--assume-clean")
    mirror.activate(node)
    mirror.tell(node, "set", "data", "--start-after", "30s")
    expect_findings(node, "start-after:data", unchecked="node2 has not reported")

    other = Daemon(peer, fencing="none", options=["--hang-timeout=600"])
    other.start()
    mirror.status_wait(own, "a safe start is possible", lambda status: status["safe_start"]["possible"])
    configure(node, "--fence-timeout=90")
    expect_findings(node, "options-pending:--fence-timeout",
                    *(f"options-differ:2/--{name}" for name in ("fencing", "hang-timeout")))
    node.shell("echo MIRRORLOGD_ACCEPT=options-differ >/etc/default/mirrorlogd")
    node.shell("""mkdir /run/sbd
        echo '[ "$*" = "is-active sbd.service" ] && echo active' >/run/sbd/systemctl; chmod +x /run/sbd/systemctl""")
    expect_findings(node, "pacemaker-fencing:sbd", env={"PATH": "/run/sbd"})
    check_volume_groups(node)

    mirror.tell(node, "fail", "data", "1")
    expect_findings(node, "autoactivation:my-vg", "degraded:data")

    mirror.disk_hang(node, "leg0")
    node.shell("mkdir /run/bin; echo 'sleep 1000' >/run/bin/cibadmin; chmod +x /run/bin/cibadmin")
    expect_findings(node, "degraded:data", unchecked="cibadmin has not answered", env={"PATH": "/run/bin"})
    mirror.disk_mend(node, "leg0")
