# SPDX-License-Identifier: GPL-2.0-or-later
"""What the benchmark reports, and its targets."""

import dataclasses


@dataclasses.dataclass(frozen=True)
class Row:
    title: str
    unit: str = "1/s"
    less_is_better: bool = False
    ratio: float | None = None  # the target for mirrorlogd / md-cluster
    value: float | None = None  # the target for mirrorlogd's own figure


def _host_rows(host: str, size: str) -> dict[str, Row]:
    rows = {f"{host}_{name.lower()}_{device}": Row(f"{size}: {name} on a {device}, on/off", "", value=0.9)
            for name in ("ext4", "XFS", "GFS2") for device in ("mirror", "volume")}
    return {**rows, f"{host}_small_write": Row(f"{size}: longest write beside them", "s", less_is_better=True, value=2)}


ROWS = {
    "buffered_read": Row("buffered sequential read, 128 KiB", ratio=0.95),
    "read_1": Row("random read, depth 1", ratio=0.95),
    "read_32": Row("random read, depth 32", ratio=0.8),
    "local_read_1": Row("distant source: local read, depth 1", ratio=0.95),
    "local_read_8": Row("distant source: local read, depth 8", ratio=0.95),
    "small_write_1": Row("random write in 256 MiB, depth 1", ratio=0.95),
    "small_write_32": Row("random write in 256 MiB, depth 32", ratio=0.9),
    "large_write_1": Row("random write in 250 GiB, depth 1", ratio=0.95),
    "large_write_4": Row("random write in 250 GiB, depth 4"),
    "large_write_32": Row("random write in 250 GiB, depth 32", ratio=0.9),
    "sequential_write": Row("sequential write, 256 KiB, depth 4", ratio=0.85),
    "three_legs_read_32": Row("3 legs: random read, depth 32"),
    "three_legs_write_1": Row("3 legs: write in 256 MiB, depth 1"),
    "three_legs_write_32": Row("3 legs: write in 256 MiB, depth 32"),
    "longest_write": Row("longest write while the route grows", "ms", less_is_better=True, value=50),
    "sync_1": Row("write + fdatasync, 1 process", ratio=0.9),
    "sync_16": Row("write + fdatasync, 16 processes", ratio=0.85),
    "uncached_sync_1": Row("no disk cache: fdatasync, 1 process", ratio=0.9),
    "uncached_sync_16": Row("no disk cache: 16 processes", ratio=0.85),
    "mixed": Row("22 reads and 10 writes in flight"),
    "gfs2_copy": Row("copy of a 64 MiB file on GFS2", "MiB/s"),
    "many_mirrors": Row("16 mirrors, random write, depth 4", ratio=0.85),
    "resync_idle": Row("dense resync without load", "MiB/s"),
    "resync_loaded": Row("dense resync under writes, depth 4", "MiB/s"),
    "resync_writes": Row("those writes, in 250 GiB"),
    "sparse_crash": Row("resync after a sparse writer's crash", "MiB", less_is_better=True, ratio=0.1),
    "busy_crash": Row("resync after a busy writer's crash", "MiB", less_is_better=True),
    "new_busy_crash": Row("the same, on a new mirror", "MiB", less_is_better=True),
    "paced_mean": Row("100 writes/s: mean latency", "ms", less_is_better=True),
    "paced_p99": Row("100 writes/s: 99th percentile", "ms", less_is_better=True, ratio=3),
    "busy_p99": Row("500 writes/s: 99th percentile", "ms", less_is_better=True),
    "cold_burst": Row("first second of a burst after idling"),
    "burst": Row("the same, if md has kept its bits", ratio=0.5),
    "healthy_write_32": Row("healthy, 1 ms: random write, depth 32"),
    "degraded_write_1": Row("degraded: random write, depth 1", ratio=0.95),
    "degraded_write_32": Row("degraded: random write, depth 32", ratio=0.85),
    "degraded_sequential_write": Row("degraded: sequential write", ratio=0.9),
    "two_of_three_write_32": Row("2 of 3 legs: random write, depth 32", ratio=0.85),
    "one_leg_write_32": Row("created with 1 leg: write, depth 32", ratio=0.85),
    "sparse_re_add": Row("re-add after a sparse writer", "MiB", less_is_better=True, ratio=0.1),
    "busy_re_add": Row("re-add after a busy writer", "MiB", less_is_better=True, ratio=1),
    "rebuild": Row("rebuild under 500 writes/s", "MiB/s", ratio=0.95),
    "rebuild_p99": Row("rebuild: their 99th percentile", "ms", less_is_better=True),
    "rebuild_write_32": Row("rebuild: random write, depth 32", ratio=0.85),
    "rebuild_busy": Row("rebuild under those writes", "MiB/s"),
    "dense_rebuild": Row("dense rebuild under 500 writes/s", "MiB/s", ratio=0.95),
    "dense_rebuild_p99": Row("dense rebuild: their 99th percentile", "ms", less_is_better=True),
    "dense_rebuild_write_32": Row("dense rebuild: random write, depth 32", ratio=0.85),
    "dense_rebuild_busy": Row("dense rebuild under those writes", "MiB/s"),
    "verify": Row("verify under 500 writes/s", "MiB/s", ratio=0.95),
    "verify_p99": Row("verify: their 99th percentile", "ms", less_is_better=True),
    "buffered_small_write": Row("10 MiB/s: write beside writeback", "s", less_is_better=True, value=2),
    "buffered_writer": Row("10 MiB/s: the buffered writer", "MiB/s", ratio=0.9),
    "volume_small_write": Row("the same on a volume: the write", "s", less_is_better=True, value=2),
    "volume_writer": Row("the same on a volume: the writer", "MiB/s", ratio=0.9),
    "fast_writer": Row("buffered write of 1 GiB on ext4", "MiB/s", ratio=0.9),
    "confined_writer": Row("512 MiB, in a cgroup of 32 MiB", "MiB/s"),
    **_host_rows("small_host", "2 GiB"),
    **_host_rows("large_host", "128 GiB"),
    **_host_rows("huge_host", "1 TiB"),
    "memory": Row("peak memory with a 100 TiB mirror", "MiB", less_is_better=True, value=20),
    "killed_daemon_50": Row("50 mirrors: pause, daemon killed", "s", less_is_better=True, value=5),
    "lost_array_50": Row("50 mirrors: pause, an array lost", "s", less_is_better=True, value=5),
    "idle_threads_50": Row("50 mirrors: threads when idle", "", less_is_better=True),
    "killed_daemon_200": Row("200 mirrors: pause, daemon killed", "s", less_is_better=True, value=20),
    "lost_array_200": Row("200 mirrors: pause, an array lost", "s", less_is_better=True, value=20),
    "idle_threads_200": Row("200 mirrors: threads when idle", "", less_is_better=True),
    "external_read_1": Row("external: read, depth 1"),
    "external_small_write_1": Row("external: write in 256 MiB, depth 1"),
    "external_small_write_32": Row("external: write in 256 MiB, depth 32"),
    "external_large_write_32": Row("external: write in 250 GiB, depth 32", ratio=0.4),
    "external_sequential_write": Row("external: sequential write"),
    "first_resync_write": Row("external, first resync: random write", value=100),
    "first_resync_read": Row("external, first resync: random read", value=100),
    "first_resync_longest": Row("the longest write at depth 32", "ms", less_is_better=True, value=1000),
    "two_cpus_write_1": Row("2 CPUs: write in 256 MiB, depth 1", ratio=0.9),
    "two_cpus_write_32": Row("2 CPUs: write in 256 MiB, depth 32", ratio=1.2),
    "nodes_writes": Row("3 nodes: random writes", ratio=0.9),
    "nodes_resync_share": Row("3 nodes: share of them in a rebuild", "", ratio=1.0),
    "nodes_resync": Row("3 nodes: that rebuild", "MiB/s", ratio=1.0),
    "sparse_nodes_writes": Row("3 nodes, 8 GiB: random writes", ratio=0.9),
    "sparse_nodes_resync_share": Row("3 nodes, 8 GiB: share in a rebuild", "", ratio=0.8),
    "sparse_nodes_resync": Row("3 nodes, 8 GiB: that rebuild", "MiB/s", ratio=0.8),
    "leg_pause": Row("3 nodes: pause when a leg dies", "s", less_is_better=True, value=2.0),
    "node_pause": Row("3 nodes: pause when a node dies", "s", less_is_better=True, value=1.0),
    "restart_pause": Row("3 nodes: pause, all daemons killed", "s", less_is_better=True, value=3.0),
    "reload_pause": Row("3 nodes: pause, a daemon reloaded", "s", less_is_better=True, value=3.0),
    "external_nodes_writes": Row("3 nodes, external: in a first resync", value=100),
    "external_nodes_longest": Row("3 nodes, external: longest of those", "s", less_is_better=True, value=1.0),
    "external_daemon_pause": Row("3 nodes, external: a daemon stops", "s", less_is_better=True, value=1.0),
    "external_node_pause": Row("3 nodes, external: a node dies", "s", less_is_better=True),
}
