# SPDX-License-Identifier: GPL-2.0-or-later
"""The virtual machine for the measurements on one host.

Its clock counts instructions, so the host's load does not affect the figures. That clock jumps ahead whenever the guest waits
for the host, so everything runs from the initramfs and the disks are null_blk devices.
"""

import lzma
import pathlib
import re
import shlex
import shutil
import subprocess
from collections.abc import Iterator

from umlcluster import transport
from umlcluster.cluster import programs_copy
from umlcluster.sandbox import SetupError, command_run

from .packages import Packages, module_files

GUEST = pathlib.Path(__file__).resolve().parent / "guest"
HOST_PROGRAMS = ["dmsetup", "corosync", "corosync-quorumtool", "dlm_controld", "dlm_tool", "mkfs.gfs2", "flock",
                 "mkfs.ext4", "mkfs.xfs", "losetup"]
LOADED_AT_RUN_TIME = ["libcmap.so.4", "libdlm_lt.so.3", "libgcc_s.so.1"]
LIBRARY_DIR = pathlib.Path("/lib/x86_64-linux-gnu")
KNET_PLUGIN = pathlib.Path("usr/lib/x86_64-linux-gnu/kronosnet/crypto_openssl.so")
MODULES = ["crc32c_generic", "null_blk", "dm-mirror", "dm-log-userspace", "dm-delay", "dm-zero", "dm-flakey", "loop", "raid1",
           "md-cluster", "dm-switch", "gfs2", "ext4", "xfs", "sd_mod", "scsi_debug"]
GROUP_MODULES = {"contracts": ["nvme-loop"], "beside_reader": ["dm-multipath", "dm-round-robin"],
                 "throttling": ["nvme-loop", "dm-multipath", "dm-round-robin", "bfq"]}
DIRECTORIES = "bin busybox modules dev proc sys run tmp mnt etc/corosync var/lib/corosync var/log".split()
COUNTED_CLOCK = ["-accel", "tcg", "-icount", "shift=0,sleep=off", "-rtc", "clock=vm"]
TWO_CPUS = ["-accel", "tcg,thread=multi", "-smp", "2"]  # QEMU cannot count the instructions of processors that run in parallel
BOOT_SECONDS = 1500
# By group. The host provides only what the guest touches.
MEMORY = {"small_host": "2G", "large_host": "128G", "postgres_1": "4G", "postgres_5": "4G", "postgres_erasing": "5G"}


def _host_program(name: str) -> str:
    if not (path := shutil.which(name)):
        raise SetupError(f"{name} not found. Next: contrib/install-deps bench")
    return path


def _copy_postgres(root: pathlib.Path) -> None:
    home = max(pathlib.Path("/usr/lib/postgresql").iterdir(), key=lambda path: int(path.name))
    for name in "bin/initdb", "bin/pg_ctl", "bin/pgbench", "bin/postgres", "lib/dict_snowball.so", "lib/plpgsql.so":
        copy = root / home.relative_to("/") / name
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(home / name, copy)
    share = pathlib.Path("usr/share/postgresql", home.name)
    shutil.copytree("/" / share, root / share, ignore=shutil.ignore_patterns("man"))


def _copy_libraries(root: pathlib.Path) -> None:
    loaded = [LIBRARY_DIR / name for name in LOADED_AT_RUN_TIME]
    listing = subprocess.run(["ldd", *root.glob("**/bin/*"), *root.glob(str(KNET_PLUGIN)), *loaded],
                             capture_output=True, text=True, check=False).stdout
    for library in {*map(pathlib.Path, re.findall(r"(/\S+) \(0x", listing)), *loaded}:
        # The guest has no ld.so.cache, and would not find a library in a compiler's own directory.
        copy = root / (library if library.name.startswith("ld-") else LIBRARY_DIR / library.name).relative_to("/")
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(library, copy)


def copy_modules(kernel: pathlib.Path, names: list[str], root: pathlib.Path) -> None:
    """guest/init loads them in the order of their file names."""
    for number, module in enumerate(module_files(kernel, names)):
        data = module.read_bytes()
        (root / f"modules/{number:03}-{module.stem}").write_bytes(lzma.decompress(data) if module.suffix == ".xz" else data)


def _fill(root: pathlib.Path, packages: Packages, build: pathlib.Path, group: str, other: list[str]) -> None:
    for name in DIRECTORIES:
        (root / name).mkdir(parents=True)
    programs = [_host_program(name) for name in HOST_PROGRAMS + (["perf"] if group == "profile" else [])]
    for program in [*programs, packages.program("mdadm"), packages.program("busybox")]:
        shutil.copy(program, root / "bin")
    programs_copy(build, root / "bin")
    if other:
        (root / "other/bin").mkdir(parents=True)
        program = pathlib.Path(shutil.copy(other[0], root / "other/bin")).relative_to(root)
        (root / "other-command").write_text(shlex.join(["exec", f"/{program}", *other[1:]]), encoding="utf-8")
    modules = MODULES + GROUP_MODULES.get(group, [])
    if group == "contracts":
        for name in "kernel", "disk_facts":
            shutil.copy(build / "tests/contracts" / name, root / "bin")
    if group.startswith("postgres"):
        _copy_postgres(root)
    for source in GUEST.glob("*.c"):
        command_run("cc", "-O2", "-o", str(root / "bin" / source.stem), str(source))
    (root / "transport").write_text(transport.totem_lines(), encoding="ascii")
    if transport.is_encrypted():
        (root / KNET_PLUGIN).parent.mkdir(parents=True)
        shutil.copy("/" / KNET_PLUGIN, root / KNET_PLUGIN)
    _copy_libraries(root)
    (root / "bin/sh").symlink_to("busybox")
    copy_modules(packages.root, modules, root)
    for script in [GUEST / "init", *GUEST.glob("*.sh")]:
        shutil.copy(script, root)
    shutil.copy(GUEST.parents[1] / "shortcut-hazards", root)
    shutil.copy(GUEST.parents[1] / "buffered-writers", root)
    (root / "group").write_text(group, encoding="ascii")


def initramfs_pack(root: pathlib.Path, initrd: pathlib.Path, *cpio: str) -> None:
    with open(initrd, "wb") as file:
        subprocess.run([*cpio, "-o", "-H", "newc"], cwd=root, stdout=file, stderr=subprocess.DEVNULL,
                       input="\n".join(str(path.relative_to(root)) for path in sorted(root.rglob("*"))).encode(), check=True)


def group_run(packages: Packages, build: pathlib.Path, work_dir: pathlib.Path, group: str, subjects: list[str],
              other: list[str]) -> Iterator[str]:
    """Boots a machine, runs that group of guest/*.sh, and yields the lines of the console, even if it then fails."""
    root, initrd = work_dir / group, work_dir / f"{group}.cpio"
    _fill(root, packages, build, group, other)
    (root / "subjects").write_text(" ".join(subjects), encoding="ascii")
    initramfs_pack(root, initrd, str(root / "bin/busybox"), "cpio")
    shutil.rmtree(root)
    memory = MEMORY.get(group, "3G")
    argv = ["timeout", str(BOOT_SECONDS), _host_program("qemu-system-x86_64"), "-nodefaults", "-no-reboot", "-display", "none",
            "-serial", "stdio", "-cpu", "qemu64,+rdrand", *(TWO_CPUS if group == "two_cpus" else COUNTED_CLOCK),
            "-m", memory, "-object", f"memory-backend-ram,id=ram,size={memory},reserve=off", "-machine", "memory-backend=ram",
            "-kernel", str(packages.kernel), "-initrd", str(initrd),
            "-append", "console=ttyS0 loglevel=1 panic=-1 mitigations=off tsc=reliable no_timer_check cryptomgr.notests"]
    done = subprocess.run(argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          errors="replace", check=False)
    initrd.unlink()
    lines = done.stdout.splitlines()
    yield from lines
    if "finished" not in lines:
        raise SetupError("\n".join([f"the group {group} did not finish (status {done.returncode}):", *lines[-30:]]))
