# SPDX-License-Identifier: GPL-2.0-or-later
# A whole cluster in one process; README says how to use it.
sim_shared_lib = static_library('sim_shared', 'io_sampling.c', 'random.c', 'seeds.c', include_directories: root_include)
simulate = executable('simulate',
  'admin.c', 'advice.c', 'availability.c', 'lasting.c', 'check.c', 'disk.c', 'fault.c', 'group.c', 'healer.c', 'host.c', 'main.c', 'script.c', 'sim.c', 'tables.c', 'users.c',
  'monitoring.c', 'request_rate.c', 'wrong_disk.c', 'wrong_disk_check.c',
  link_with: sim_shared_lib, dependencies: [core_dep, kernel_model_dep], include_directories: root_include)
foreach faults : ['none', 'kill', 'pause', 'node', 'partition', 'corosync', 'power', 'disk', 'sector,disk,node', 'socket,kill',
    'metadata,node', 'table,disk,life', 'hang', 'life', 'clone,life', 'rollback,life', 'overwrite,life']
  test('simulate ' + faults, simulate, args: ['--seeds=1..200', '--faults=' + faults, '--jobs=2'], suite: 'sim',
    timeout: 300)
endforeach
foreach kind : ['site', 'site-skew', 'site-late', 'site-queue', 'site-restart', 'storage', 'array-queue', 'blink', 'stuck',
    'survivor-lost']
  test('simulate lasting ' + kind, simulate, args: ['--seeds=1..50', '--lasting=' + kind, '--jobs=2'], suite: 'sim', timeout: 300)
endforeach
# Orders of events that the first seeds do not have: two leaders at once, and a leader that stops.
foreach run : [['site-late', '5893'], ['blink', '5748'], ['blink', '5050']]
  test('simulate lasting ' + ' '.join(run), simulate, args: ['--lasting=' + run[0], '--seed=' + run[1]], suite: 'sim')
endforeach
test('simulate a torn read of the superblock', simulate, args: ['--seed=10206142'], suite: 'sim')
test('stories of lasting faults', find_program('stories/check'), args: [simulate], suite: 'sim', timeout: 120)
test('simulate mixed faults', simulate, args: ['--seeds=1..500', '--faults=all', '--jobs=2'], suite: 'sim', timeout: 600)
test('simulate faults that are held', simulate, args: ['--seeds=1..300', '--hold', '--steps=5000', '--jobs=2'], suite: 'sim',
  timeout: 300)
test('simulate one leg at first', simulate, args: ['--seeds=1..200', '--one-leg', '--faults=all', '--jobs=2'], suite: 'sim',
  timeout: 300)
test('simulate no loop driver', simulate, args: ['--seeds=1..200', '--no-loop', '--faults=all', '--jobs=2'], suite: 'sim',
  timeout: 300)
test('simulate growth', simulate, args: ['--seeds=1..200', '--reserve', '--faults=all', '--jobs=2'], suite: 'sim', timeout: 300)
test('a seed replays to the byte', find_program('replay'), args: [simulate], suite: 'sim', timeout: 120)
test('golden traces', find_program('golden/check'), args: [simulate], suite: 'sim', timeout: 60)
test('deliberate faults fit the tree', find_program('mutants/run'), args: ['--fit'], suite: 'unit')
subdir('external')
