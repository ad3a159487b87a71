# SPDX-License-Identifier: GPL-2.0-or-later
"""The device-mapper operations of LVM 2.02 with clvmd, in the order in which it performs them, under load."""

import dataclasses

from umlcluster.cluster import on_each
from umlcluster.external import log_device
from umlcluster.external.content import Content
from umlcluster.external.expect import expect, expect_blocked, expect_equal
from umlcluster.external.mirror import ExternalMirror
from umlcluster.external.table import REGION_BYTES, REGION_SECTORS, Device, Table
from umlcluster.external.volume import Volume
from umlcluster.lab import wait_until

from .device_fault_cases import LEG_FAILED, LOG_FAILED
from .suites import ALONE, LVM, LVM_CLUSTER

REGIONS = 32
SECTORS = REGIONS * REGION_SECTORS


def lvm_case(*variants):
    return lambda function: LVM.case(*variants)(LVM_CLUSTER.case(*variants)(function))


def lvcreate(testbed, log="disk", legs=2, **table):
    mirror = ExternalMirror(testbed, log, legs, REGIONS, **table)
    log_device.initialize_like_lvm(mirror.log, 0xFF if "nosync" in log else 0x00)
    if "nosync" in log:
        mirror.legs[1].write(mirror.legs[0].read())
    return mirror.start_busy()


def switch(mirror, below, while_suspended=None, inserted=()):
    """Suspends the mirror and then the devices below it on all nodes; resumes them in the opposite order.

    inserted: devices with a loaded table that are resumed directly before the mirror."""
    names = [device.name for device in below]
    suspend = ("dmsetup", "suspend", "--noflush", "--nolockfs", mirror.name, *names)
    on_each(lambda node: node.run(*suspend), mirror.nodes)
    if while_suspended:
        while_suspended()
    resume = ("dmsetup", "resume", *reversed(names), *(device.name for device in inserted), mirror.name)
    on_each(lambda node: node.run(*resume), mirror.nodes)


def commit(mirror, *arguments, **options):
    """Switches under load."""
    switch(mirror, *arguments, **options)
    mirror.content.progress_wait()


def volumes_of(table):
    return [*reversed(table.legs), *([table.log] if table.log else [])]


def cycle(mirror):
    commit(mirror, volumes_of(mirror.table))


def swap(mirror, log=None, **table):
    below = volumes_of(mirror.table)
    mirror.change(log, **table).load()
    commit(mirror, below)


def swap_to_linear(mirror):
    mirror.load_linear(mirror.legs[0])
    commit(mirror, volumes_of(mirror.table))


def new_log(mirror, fill):
    """Makes a new volume the mirror's disk log from the next change on. Returns the new UUID that LVM then uses."""
    [mirror.log] = mirror.testbed.add_volumes(f"{mirror.log.name}-new", uuid=mirror.testbed.new_uuid())
    log_device.initialize_like_lvm(mirror.log, fill)
    return mirror.log.uuid


def convert_from_linear(mirror, leg):
    mirror.change("disk", legs=(mirror.legs[0], leg), uuid=new_log(mirror, 0x00)).load()
    commit(mirror, [])


@lvm_case()
def lvchange_activation_and_resync(testbed):
    """lvchange -an, -ay, -aey (the kernel's own log), and --resync."""
    mirror = lvcreate(testbed)
    mirror.finish()
    mirror.change(kernel_log=True).create([testbed.node])
    expect(mirror.status().complete, "the kernel's log finds the mirror in sync")
    mirror.content.write(2)
    mirror.remove([testbed.node])
    mirror.change(kernel_log=False).expect_resync_of([])
    log_device.initialize_like_lvm(mirror.log, 0x00)
    mirror.expect_resync_of(range(REGIONS))


@lvm_case("disk", "disk nosync")
def lvextend(testbed, log):
    mirror = lvcreate(testbed, log)
    swap(mirror, sectors=SECTORS * 3 // 2)
    mirror.content.write(REGIONS + 2)
    mirror.finish()


@lvm_case()
def lvchange_refresh_and_monitor(testbed):
    mirror = lvcreate(testbed, "disk nosync")
    cycle(mirror)
    swap(mirror, "disk")
    swap(mirror, handle_errors=False)
    swap(mirror, handle_errors=True)
    mirror.finish()


@lvm_case()
@ALONE.case()
def load_while_log_is_suspended(testbed):
    """CTR must not wait for the log volume, neither for the one in use nor for a new one."""
    mirror = lvcreate(testbed)
    commit(mirror, volumes_of(mirror.table), mirror.load)
    below = volumes_of(mirror.table)
    mirror.change("disk nosync", uuid=new_log(mirror, 0xFF))
    commit(mirror, [*below, mirror.table.log], mirror.load)
    mirror.finish()


@lvm_case()
def lvconvert_fewer_legs_and_back(testbed):
    """From three legs to two, to a linear volume, and to two again."""
    mirror = lvcreate(testbed, legs=3)
    swap(mirror, legs=tuple(mirror.legs[:2]))
    cycle(mirror)
    swap_to_linear(mirror)
    convert_from_linear(mirror, mirror.legs[2])
    mirror.finish()


@lvm_case()
def lvconvert_third_leg_core(testbed):
    """The same UUID and length, and no `sync`: only the legs show that something must be copied."""
    mirror = lvcreate(testbed, "core")
    swap(mirror, legs=(*mirror.legs, *testbed.add_volumes("added")))
    mirror.finish()


@lvm_case()
@ALONE.case()
def lvconvert_third_leg_disk(testbed):
    """The two-leg table moves to a second device, from which a core mirror copies to the new leg."""
    mirror = lvcreate(testbed)
    original = mirror.table
    lower, added = testbed.add_volumes("lower", "added")
    lower_device = Device(lower.name, testbed.nodes)
    lower_device.dmsetup("load", table=original.line())
    mirror.change("core", uuid=testbed.new_uuid(), legs=(lower, added)).load()
    commit(mirror, volumes_of(original), inserted=[lower])
    mirror.sync_wait()
    expect(lower_device.status().complete, "the moved table is in sync")

    mirror.table = dataclasses.replace(original, legs=(*original.legs, added))
    mirror.load()
    lower_device.dmsetup("load", table=f"0 {SECTORS} error")
    commit(mirror, [added, lower, *volumes_of(original)])
    cycle(mirror)
    mirror.finish()


@lvm_case()
def lvconvert_mirrorlog(testbed):
    mirror = lvcreate(testbed)
    swap(mirror, "core nosync", uuid=testbed.new_uuid())
    cycle(mirror)
    swap(mirror, "disk nosync", uuid=new_log(mirror, 0xFF))
    mirror.finish()


@lvm_case("monitored", "unmonitored")
def lvconvert_repair_leg(testbed, monitoring):
    mirror = lvcreate(testbed, handle_errors=monitoring == "monitored")
    testbed.allow(LEG_FAILED)
    mirror.legs[1].fail(testbed.nodes)
    wait_until("the leg shows as D", lambda: mirror.status().leg_health == "AD")
    swap_to_linear(mirror)
    convert_from_linear(mirror, *testbed.add_volumes("replacement"))
    mirror.finish()


def image_on(testbed, disk):
    [image] = testbed.add_volumes(f"{disk.name}-image", uuid=testbed.new_uuid())
    image.move_onto(testbed.nodes, disk)
    return image


def miss_first_leg(testbed, legs, handle_errors, fail=Volume.fail):
    """The legs are volumes on top of disks, as in LVM. Returns the mirror, the disks, and a waiting write of each node."""
    mirror = ExternalMirror(testbed, legs=legs, regions=REGIONS, handle_errors=handle_errors)
    disks = mirror.legs
    mirror.legs = [image_on(testbed, disk) for disk in disks]
    mirror.change(legs=tuple(mirror.legs), uuid=new_log(mirror, 0x00)).change("disk").start_synced()
    testbed.allow(LEG_FAILED + "|Primary mirror .* failed")
    fail(disks[0], testbed.nodes)
    writes = [mirror.content.start_write(node.number, node) for node in testbed.nodes]
    wait_until("a write misses the first leg", lambda: any(write.reached(disks[1]) for write in writes))
    expect_blocked(*(write.command for write in writes))
    return mirror, disks, writes


@lvm_case("monitored 2", "monitored 3", "unmonitored 2", "unmonitored 3", "unmonitored 2 readable")
def lvconvert_repair_first_leg(testbed, variant):
    """The next table is linear on the disk below the second leg, or a monitored mirror of the remaining legs."""
    monitoring, legs, *is_readable = variant.split()
    fail = Volume.fail_writes if is_readable else Volume.fail
    mirror, disks, writes = miss_first_leg(testbed, int(legs), monitoring == "monitored", fail)
    below, mirror.legs = volumes_of(mirror.table), mirror.legs[1:]
    if legs == "2":
        mirror.load_linear(disks[1])
    else:
        mirror.change(legs=tuple(mirror.legs), handle_errors=True).load()
    switch(mirror, below)
    mirror.content.complete(*writes)
    mirror.start_load()
    if legs == "2":
        convert_from_linear(mirror, *testbed.add_volumes("replacement"))
    mirror.finish()


@lvm_case()
def lvconvert_keeps_first_leg_that_has_missed_writes(testbed):
    """`lvconvert -m0` also preloads a table without the first leg's device, but on its disk. The suspend must wait for that."""
    mirror, disks, writes = miss_first_leg(testbed, 2, handle_errors=False)
    mirror.load_linear(disks[0])
    suspends = [mirror.start_dmsetup(node, "suspend", "--noflush", "--nolockfs") for node in testbed.nodes]
    expect_blocked(*(write.command for write in writes))
    disks[0].restore(reversed(testbed.nodes))
    for suspend in suspends:
        suspend.check(90)
    mirror.resume()
    mirror.content.complete(*writes)
    mirror.finish_on(disks[0])


@lvm_case("monitored", "unmonitored")
def lvconvert_repair_log(testbed, monitoring):
    """The load covers half of the mirror. A write to the other half needs the log device."""
    mirror = ExternalMirror(testbed, handle_errors=monitoring == "monitored").start_synced()
    mirror.clean_wait()
    mirror.content.start_load(REGIONS // 2)
    testbed.allow(LOG_FAILED)
    mirror.log.fail(testbed.nodes)
    write = mirror.content.start_write(REGIONS - 1)
    wait_until("the log device shows as D", lambda: mirror.status().log.endswith(" D"))
    swap(mirror, "core nosync", uuid=testbed.new_uuid())
    mirror.content.complete(write)
    cycle(mirror)
    swap(mirror, "disk nosync", uuid=new_log(mirror, 0xFF))
    mirror.finish()


# Length in regions, offset on the source, offset on the target. The first two have the same length.
SEGMENTS = ((12, 40, 1), (12, 8, 100), (8, 70, 50))


def pvmove_table(uuid, source, target, moving):
    """Segments before `moving` are on the target, later ones on the source, and that one is a mirror of both."""
    lines, start = [], 0
    for index, segment in enumerate(SEGMENTS):
        length, source_offset, target_offset = (regions * REGION_SECTORS for regions in segment)
        if index == moving:
            table = Table(uuid, (source, target), None, length, handle_errors=False, offsets=(source_offset, target_offset))
            lines.append(table.line(start))
        else:
            volume, offset = (target, target_offset) if index < moving else (source, source_offset)
            lines.append(f"{start} {length} linear {volume.number} {offset}")
        start += length
    return "\n".join(lines)


@lvm_case()
@ALONE.case()
def pvmove(testbed):
    """Each segment reuses the UUID with other offsets. At a full sync count LVM abandons the source."""
    source, target = testbed.add_volumes("source", "target")
    device, uuid = Device("pvmove", testbed.nodes), testbed.new_uuid() + "-pvmove"
    initial = b"".join(source.read(length * REGION_BYTES, offset * REGION_BYTES) for length, offset, _ in SEGMENTS)
    content = Content(testbed, device, initial)
    device.dmsetup("create", table=pvmove_table(uuid, source, target, -1))
    content.start_load(REGIONS)
    for moving in range(len(SEGMENTS) + 1):
        device.dmsetup("load", table=pvmove_table(uuid, source, target, moving))
        device.suspend(flush=True)
        device.resume()
        if moving < len(SEGMENTS):
            device.sync_wait([testbed.nodes[-1]])
    content.stop_load()
    testbed.scramble(source)
    content.check_device(len(initial))
    device.remove()


@lvm_case()
def pvmove_abort_after_destination_missed_write(testbed):
    """At 100 %, the suspend would wait for the destination. But LVM has preloaded the volume above with the source alone."""
    move = ExternalMirror.of_kind(testbed, "pvmove", name="pvmove").start_synced()
    source, destination = move.legs
    volume = Device("volume", testbed.nodes)
    volume.dmsetup("create", table=f"0 {SECTORS} linear {move.path} 0")
    testbed.allow(LEG_FAILED)
    destination.fail_writes(testbed.nodes)
    for node in testbed.nodes:
        move.content.write(node.number, node)
    volume.dmsetup("load", table=f"0 {SECTORS} linear {source.number} 0")
    move.dmsetup("load", table=f"0 {SECTORS} error")
    for device in (volume, move):
        device.suspend(flush=True)
    for device in (move, volume):
        device.resume()
    move.remove()
    volume.remove()
    move.content.check(source.name, source.read(move.length))


@lvm_case()
def several_mirror_targets(testbed):
    """One table with a disk log and a core log, side by side on the same legs."""
    first, second, log = testbed.add_volumes("leg0", "leg1", "log")
    log.zero()
    half = SECTORS // 2
    targets = [Table(testbed.new_uuid(), (first, second), log, half).line(),
               Table(testbed.new_uuid(), (first, second), None, half, offsets=(half, half)).line(half)]  # fmt: skip
    device, length = Device("segments", testbed.nodes), REGIONS * REGION_BYTES
    content = Content(testbed, device, first.read(length))
    device.dmsetup("create", table="\n".join(targets))
    content.start_load(REGIONS)
    device.suspend()
    device.resume()
    content.progress_wait()
    content.stop_load()
    device.sync_wait()
    expect_equal("mirror targets", len(device.statuses()), 2)
    content.check_device(length)
    device.remove()
    for leg in (first, second):
        content.check(leg.name, leg.read(length))
