# SPDX-License-Identifier: GPL-2.0-or-later
"""One node: a QEMU guest that boots Debian's kernel and systemd, and its SCSI paths to the shared disks."""

import os
import shutil
import uuid

from umlcluster import guest
from umlcluster.cluster import DISK_NAMES
from umlcluster.node import Node
from umlcluster.sandbox import command_run

from .wait import state_wait

QEMU = "qemu-system-x86_64"
AGENT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "agent.py")
# Every disk has one path through each adapter. Adapters are found by PCI slot, because the kernel's names vary.
ADAPTERS = (0, 1)
FIRST_ADAPTER_SLOT = 0x10
# For a busy host: the deadline of a boot, and of a command that does not give its own.
BOOT_SECONDS = 600
COMMAND_SECONDS = 300
KERNEL_OPTIONS = (
    "console=ttyS0 loglevel=5 panic=-1 net.ifnames=0 systemd.show_status=error "
    # These save time under emulation. The timer checks would fail when the host is busy.
    "mitigations=off init_on_alloc=0 audit=0 cryptomgr.notests tsc=reliable no_timer_check"
)


def disk_wwn(disk):
    return f"5{DISK_NAMES.index(disk) + 1:015x}"


def disk_map(disk):
    """The name of the disk's multipath map: its WWID, as listed in /etc/multipath/wwids."""
    return f"3{disk_wwn(disk)}"


class Journal:
    """What one program logs from now on, with the interface of a command's output."""

    def __init__(self, node, identifier):
        self._node = node
        self._tag = f" {identifier}["
        self._start = len(node.journal())

    def stderr(self):
        return "".join(line for line in self._node.journal()[self._start :].splitlines(keepends=True) if self._tag in line)


class QemuNode(Node):
    """Its root file system is a copy-on-write layer over the image, and survives a reboot."""

    def __init__(self, number, work_dir, disks, programs, memory_mib, address, image):
        super().__init__(number, work_dir, disks, programs, memory_mib, address, {})
        self._image = image
        self._root = os.path.join(work_dir, f"{self.name}.qcow2")
        command_run("qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b", f"{image}/root.img", self._root)
        own_programs = shutil.copytree(programs, os.path.join(self.share, "programs"))
        for path in (AGENT, guest.__file__):
            shutil.copy(path, own_programs)
        self.file_put("journal.log", "")

    def _command_line(self):
        identity = f"systemd.hostname={self.name} systemd.machine_id={uuid.uuid5(uuid.NAMESPACE_DNS, self.name).hex}"
        argv = [QEMU, "-nodefaults", "-no-user-config", "-no-reboot", "-display", "none", "-serial", "stdio"]
        argv += ["-accel", "tcg", "-machine", "pc", "-cpu", "qemu64,+rdrand", "-m", str(self._memory_mib)]
        argv += ["-kernel", f"{self._image}/vmlinuz", "-initrd", f"{self._image}/initrd"]
        argv += ["-append", f"{KERNEL_OPTIONS} {identity}"]
        argv += ["-drive", f"if=virtio,format=qcow2,cache=unsafe,file={self._root}"]
        argv += ["-virtfs", f"local,mount_tag=share,security_model=none,path={self.share}"]
        argv += ["-netdev", f"tap,id=net,script=no,downscript=no,ifname={self.tap}"]
        argv += ["-device", f"virtio-net-pci,netdev=net,romfile=,mac=02:00:00:00:00:{self.number:02x}"]
        for adapter in ADAPTERS:
            argv += ["-device", f"virtio-scsi-pci,id=adapter{adapter},addr={FIRST_ADAPTER_SLOT + adapter:#x}"]
            for target, (disk, path) in enumerate(zip(DISK_NAMES, self._disks)):
                name = f"{disk}-{adapter}"
                argv += ["-blockdev", f"file,node-name={name},locking=off,discard=unmap,filename={path}"]
                argv += ["-device", f"scsi-hd,drive={name},bus=adapter{adapter}.0,scsi-id={target},share-rw=on,"
                                    f"wwn=0x{disk_wwn(disk)}"]  # fmt: skip
        return argv

    def boot_wait(self, seconds=BOOT_SECONDS):
        """Waits until systemd has completed the boot, and udev has processed all devices."""
        super().boot_wait(seconds)
        self.start("sh", "-c", f"exec journalctl --boot --follow --no-tail -o short-monotonic >>{guest.SHARE}/journal.log")
        self.shell("systemctl is-system-running --wait || { systemctl --failed >&2; exit 1; }", seconds)
        self.udev_settle()
        self.run("dmesg", "--console-level", "info")
        self.console_mark()

    def run(self, *argv, seconds=COMMAND_SECONDS, env=None):
        return super().run(*argv, seconds=seconds, env=env)

    def shell(self, text, seconds=COMMAND_SECONDS):
        return super().shell(text, seconds)

    def journal(self):
        """The journal of all boots so far. It reaches the host with a short delay."""
        with open(os.path.join(self.share, "journal.log"), encoding="utf-8", errors="replace") as file:
            return file.read()

    def udev_settle(self):
        self.run("udevadm", "settle", f"--timeout={COMMAND_SECONDS}")

    # --- SCSI paths -------------------------------------------------------------------------------------------------

    @staticmethod
    def _host_pattern(adapter):
        return f"/sys/bus/pci/devices/0000:00:{FIRST_ADAPTER_SLOT + adapter:02x}.0/virtio*/host*"

    def _path_pattern(self, disk, adapter):
        return f"{self._host_pattern(adapter)}/target*/*:0:{DISK_NAMES.index(disk)}:0"

    def _paths_write(self, disks, adapters, attribute, value):
        files = [f"{self._path_pattern(disk, adapter)}/{attribute}" for disk in disks for adapter in adapters]
        self.shell("\n".join(f"echo {value} >{file}" for file in files))

    def path_device(self, disk, adapter):
        """The kernel's name of a path, such as sdb."""
        return self.shell(f"ls {self._path_pattern(disk, adapter)}/block").strip()

    def paths_fail(self, disks, adapters=ADAPTERS):
        self._paths_write(disks, adapters, "state", "offline")

    def paths_restore(self, disks, adapters=ADAPTERS):
        self._paths_write(disks, adapters, "state", "running")

    def paths_delete(self, disks, adapters=ADAPTERS):
        """Removes the SCSI devices; adapter_scan() brings them back."""
        self._paths_write(disks, adapters, "delete", "1")

    def adapter_scan(self, adapter):
        self.shell(f"echo - - - >{self._host_pattern(adapter)}/scsi_host/host*/scan")

    def active_paths(self):
        """{disk: the number of paths that its map uses}, without the disks that have no map."""
        lines = self.run("dmsetup", "status", "--target", "multipath").splitlines()
        counts = {line.partition(":")[0]: line.split()[3:] for line in lines}
        return {disk: _active_count(counts[disk_map(disk)]) for disk in DISK_NAMES if disk_map(disk) in counts}

    def paths_wait(self, **counts):
        """Waits until each disk's map uses all paths, or as many as given for that disk, and udev has made its links."""
        wanted = {disk: counts.get(disk, len(ADAPTERS)) for disk in DISK_NAMES}
        state_wait(f"{self.name}: the active paths are {wanted}", self.active_paths, lambda found: found == wanted)
        self.udev_settle()


def _active_count(words):
    """In the status of a multipath target, each path is `MAJOR:MINOR A` or `MAJOR:MINOR F`."""
    return sum(":" in word and state == "A" for word, state in zip(words, words[1:]))
