# SPDX-License-Identifier: GPL-2.0-or-later
# Scenario tests of the core for managed mirrors, one file per topic. They run on the fake cluster of small_cluster.h.
scenario_lib = static_library('scenario', 'disk_incidents.c', 'more_legs.c', 'shared_steps.c', 'small_cluster.c',
  dependencies: [core_dep, cmocka_dep])
scenario_dep = declare_dependency(link_with: scenario_lib, dependencies: [core_dep, cmocka_dep])
foreach name : [
    'admission',
    'advice',
    'bad_sectors',
    'ballots',
    'better_copy',
    'daemon_restart',
    'dead_ends',
    'deadlines',
    'degraded',
    'device_damage',
    'discarded_disks',
    'disk_names', 'disk_reservation',
    'extents', 'flush_failure',
    'failed_requests',
    'fallback',
    'fit',
    'grow',
    'handover',
    'healing',
    'io_health',
    'last_leg',
    'leg_failure',
    'leg_joins',
    'leg_rebuild',
    'leg_replacement',
    'lifecycle',
    'lost_disk',
    'mirror_names',
    'more_legs', 'more_legs_failure', 'more_legs_resync',
    'old_re_add',
    'read_path', 'read_repair',
    'reconnect',
    'reservations',
    'resync',
    'scrub',
    'sector_size',
    'shortcut',
    'sites',
    'slot_recovery',
    'superblock',
    'unreadable',
    'verify', 'verify_findings',
    'visibility',
    'write_intent',
    'wrong_disks',
  ]
  test(name, executable('test_' + name, 'test_@0@.c'.format(name), dependencies: scenario_dep),
    suite: 'unit', protocol: 'exitcode')
endforeach
if build_daemon
  test('readme', executable('test_readme', 'test_readme.c', watch_sources, say_sources, dependencies: [scenario_dep, status_dep]),
    args: files('../../README'), suite: 'unit', protocol: 'exitcode')
endif
