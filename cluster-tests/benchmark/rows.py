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
    "resync_idle": Row("resync without load", "MiB/s"),
    "resync_loaded": Row("resync under random writes, depth 4", "MiB/s"),
    "resync_writes": Row("those writes, in 250 GiB"),
    "sparse_crash": Row("resync after a sparse writer's crash", "MiB", less_is_better=True, ratio=0.1),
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
    "two_cpus_write_1": Row("2 CPUs: write in 256 MiB, depth 1", ratio=0.9),
    "two_cpus_write_32": Row("2 CPUs: write in 256 MiB, depth 32", ratio=1.2),
    "nodes_writes": Row("3 nodes: random writes", ratio=0.9),
    "nodes_resync_share": Row("3 nodes: share of them in a rebuild", "", ratio=1.0),
    "nodes_resync": Row("3 nodes: that rebuild", "MiB/s", ratio=1.0),
    "sparse_nodes_writes": Row("3 nodes, 8 GiB: random writes", ratio=0.9),
    "sparse_nodes_resync_share": Row("3 nodes, 8 GiB: share in a rebuild", "", ratio=1.0),
    "sparse_nodes_resync": Row("3 nodes, 8 GiB: that rebuild", "MiB/s", ratio=1.0),
    "leg_pause": Row("3 nodes: pause when a leg dies", "s", less_is_better=True, value=2.0),
    "node_pause": Row("3 nodes: pause when a node dies", "s", less_is_better=True, value=1.0),
    "restart_pause": Row("3 nodes: pause, all daemons killed", "s", less_is_better=True, value=3.0),
    "reload_pause": Row("3 nodes: pause, a daemon reloaded", "s", less_is_better=True, value=3.0),
}
