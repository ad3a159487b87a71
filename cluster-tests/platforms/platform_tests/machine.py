# SPDX-License-Identifier: GPL-2.0-or-later
"""An emulated machine that runs a group of guest/life.sh from its initramfs."""

import dataclasses
import pathlib
import re
import shutil
import subprocess
import tempfile

from benchmark import machine as benchmark
from umlcluster.checks import CheckError
from umlcluster.sandbox import command_run

GUEST = pathlib.Path(__file__).resolve().parents[1] / "guest"
PACKAGES = ["busybox-static", "dmsetup", "corosync", "dlm-controld", "libcmocka0"]
PROGRAMS = ["dmsetup", "corosync", "corosync-quorumtool", "dlm_controld", "dlm_tool"]
MODULES = "null_blk loop dm-mirror dm-log-userspace dm-delay dm-zero dm-switch dlm virtio_blk".split()
OPTIONAL_MODULES = ["crc32c_generic", "virtio_pci", "virtio_ccw"]  # other kernels have them built in, or need none
BOOT_SECONDS = 3000


@dataclasses.dataclass(frozen=True)
class Hardware:
    qemu: str
    console: str
    bus: str = "pci"


HARDWARE = {
    "amd64": Hardware("x86_64 -cpu qemu64,+rdrand", "ttyS0 tsc=reliable no_timer_check"),
    "arm64": Hardware("aarch64 -cpu neoverse-n1 -machine virt", "ttyAMA0"),
    "ppc64el": Hardware("ppc64 -cpu power9 -machine pseries,x-vof=on,"
                        "cap-cfpc=broken,cap-sbbc=broken,cap-ibs=broken,cap-ccf-assist=off", "hvc0"),
    "s390x": Hardware("s390x -cpu max -machine s390-ccw-virtio", "ttysclp0", "ccw"),
}


@dataclasses.dataclass(frozen=True)
class Machine:
    arch: str
    kernel: pathlib.Path  # from unpack_kernel()
    system: pathlib.Path  # has PACKAGES, and the libraries of `programs`
    programs: list[pathlib.Path]
    two_cpus: bool = False

    def _find(self, *patterns: str) -> pathlib.Path:
        return next(path for pattern in patterns for path in self.system.glob(pattern) if path.is_file())

    def _copy_library(self, name: str, root: pathlib.Path) -> None:
        if not (root / "lib" / name).exists():
            self._copy_needs(shutil.copy(self._find(f"usr/lib/*-linux-gnu/{name}", f"lib/*-linux-gnu/{name}"), root / "lib"), root)

    def _copy_needs(self, program: str, root: pathlib.Path) -> None:
        """ldd works only for the host's architecture."""
        headers = command_run("readelf", "--dynamic", "--program-headers", program)
        for name in re.findall(r"\(NEEDED\).*\[(.*)\]|interpreter: .*/(.*)\]", headers):
            self._copy_library("".join(name), root)

    def _fill(self, root: pathlib.Path, group: str) -> None:
        for name in [*benchmark.DIRECTORIES, "lib"]:
            (root / name).mkdir(parents=True)
        for name, target in ("lib64", "lib"), ("usr", "."), ("bin/sh", "busybox"):
            (root / name).symlink_to(target)
        others = [self._find(*(f"{folder}/{name}" for folder in ("usr/sbin", "usr/bin", "sbin", "bin"))) for name in PROGRAMS]
        for program in [*self.programs, *others]:
            self._copy_needs(shutil.copy(program, root / "bin"), root)
        for name in benchmark.LOADED_AT_RUN_TIME:
            self._copy_library(name, root)
        optional = [name for name in OPTIONAL_MODULES if any(self.kernel.rglob(f"{name}.ko*"))]
        benchmark.copy_modules(self.kernel, [*optional, *MODULES], root)
        for script in [benchmark.GUEST / "init", *GUEST.glob("*.sh")]:
            shutil.copy(script, root)
        (root / "group").write_text(group, encoding="ascii")

    def run(self, group: str, disk: pathlib.Path | None = None) -> str:
        """`disk` becomes /dev/vda. Returns what the guest says about itself."""
        hardware = HARDWARE[self.arch]
        with tempfile.TemporaryDirectory() as work:
            root, initrd = pathlib.Path(work, "root"), pathlib.Path(work, "initrd")
            self._fill(root, group)
            benchmark.initramfs_pack(root, initrd, "cpio")
            argv = ["timeout", str(BOOT_SECONDS), *f"qemu-system-{hardware.qemu}".split(), "-nodefaults", "-no-reboot",
                    "-display", "none", "-serial", "stdio", "-m", "1G",
                    *(benchmark.TWO_CPUS if self.two_cpus else benchmark.COUNTED_CLOCK),
                    "-kernel", str(self.kernel / "image"), "-initrd", str(initrd),
                    "-append", f"console={hardware.console} loglevel=1 panic=-1 mitigations=off cryptomgr.notests"]
            if disk:
                argv += ["-drive", f"if=none,id=disk,format=raw,file={disk}", "-device", f"virtio-blk-{hardware.bus},drive=disk"]
            lines = subprocess.run(argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                   errors="replace", check=False).stdout.replace("\x1b[K", "").splitlines()
        steps = [number for number, line in enumerate(lines) if line.startswith("step ")]
        if "finished" not in lines:
            raise CheckError("\n    ".join([f"{group} on {self.arch} did not finish:", *lines[steps[-1] if steps else 0:]]))
        return ", ".join([*(line for line in lines if line.startswith(("kernel ", "machine "))), f"{len(steps)} steps"])
