# SPDX-License-Identifier: GPL-2.0-or-later
"""Bad tables fail CTR with one log line that names the cause, and nothing is written."""

import re

from umlcluster.external.expect import expect, expect_equal, expect_failure
from umlcluster.external.mirror import ExternalMirror
from umlcluster.external.table import REGION_SECTORS
from umlcluster.mirror import Mirror

from .suites import ALONE, RELOAD

# The log arguments of each bad table, and a pattern for its cause.
BAD_ARGUMENTS = {
    "region size 1000": ("clustered-disk {log} 1000", r"region size"),
    "region size 0": ("clustered-core 0", r"region size"),
    "absent log device": ("clustered-disk 240:77 32", r"240:77"),
    "omitted log device": ("clustered-disk 32", r"log device|region size"),
    "small log device": ("clustered-disk {tiny} 32", r"too small"),
    "unknown word": ("clustered-disk {log} 32 quickly", r"quickly"),
    "unknown type": ("clustered-tape 32", r"clustered-tape"),
}
KERNEL_REFUSAL = r"log server failed to create log|Error creating mirror dirty log"


def expect_refusal(mirror, cause, volumes):
    """On the last node."""
    testbed = mirror.testbed
    daemon = testbed.daemons[testbed.nodes[-1]]
    testbed.allow(KERNEL_REFUSAL)
    contents, logged = [volume.read() for volume in volumes], len(daemon.log())
    expect_failure(mirror.start_dmsetup(daemon.node, "create", table=mirror.table.line()))
    lines = daemon.log()[logged:].splitlines()
    expect(len([line for line in lines if re.search(cause, line)]) == 1, f"one of these lines matches {cause!r}: {lines}")
    expect_equal("changed volumes", [volume.name for volume, old in zip(volumes, contents) if volume.read() != old], [])


@RELOAD.case()
@ALONE.case()
def bad_arguments(testbed):
    """A good mirror beside them keeps working, and the refused UUID is accepted with good arguments."""
    good = ExternalMirror(testbed, name="good").start_synced()
    bad = ExternalMirror(testbed, name="bad")
    [tiny] = testbed.add_volumes("tiny", size_bytes=1024)
    tiny.zero()
    for region, (arguments, cause) in enumerate(BAD_ARGUMENTS.values()):
        bad.change(log_arguments=arguments.format(log=bad.log.number, tiny=tiny.number))
        expect_refusal(bad, cause, [*bad.legs, bad.log, tiny])
        good.content.write(region)
    good.finish()
    bad.change(log_arguments="").create().content.write(2)
    bad.finish()


@RELOAD.case()
def log_device_with_file_system(testbed):
    mirror = ExternalMirror(testbed)
    testbed.node.shell(f"mkfs.ext4 -q -E nodiscard {mirror.log.device}; sync {mirror.log.device}")
    expect_refusal(mirror, r"ext4", [*mirror.legs, mirror.log])
    mirror.log.zero()
    mirror.create().finish()


@RELOAD.case()
def log_device_is_leg_of_managed_mirror(testbed):
    """The managed mirror is inactive, so only its superblock protects the leg."""
    mirror = ExternalMirror(testbed)
    legs = testbed.add_volumes("managed0", "managed1")
    for leg in legs:
        leg.zero()
    Mirror(testbed.cluster).tell(testbed.node, "create", "managed", "--leg", legs[0].device, "--leg", legs[1].device,
                                 "--region-size", f"{REGION_SECTORS * 4}K")  # fmt: skip
    mirror.change(log_arguments=f"clustered-disk {legs[1].number} {REGION_SECTORS}")
    expect_refusal(mirror, r"managed mirror", [*mirror.legs, *legs])
