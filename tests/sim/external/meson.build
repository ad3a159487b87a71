# SPDX-License-Identifier: GPL-2.0-or-later
# The simulator for external tables; see README.
external_world_lib = static_library('external_world',
  'check.c', 'corosync.c', 'daemon.c', 'dlm.c', 'faults.c', 'host.c', 'io.c', 'lasting.c', 'lines.c', 'monitoring.c', 'owner.c',
  'run.c', 'socket.c', 'storage.c', 'users.c', 'world.c', '../../../daemon/status/external_diagnosis.c',
  dependencies: [core_dep, kernel_model_dep])
external_world_dep = declare_dependency(link_with: [external_world_lib, sim_shared_lib],
  dependencies: [core_dep, kernel_model_dep])

simulate_external = executable('simulate-external', 'main.c', dependencies: external_world_dep)
test('external tables: all faults', simulate_external, args: ['--seeds=1..1500'], suite: 'sim', timeout: 300)
foreach faults : ['none', 'kill,slow', 'node,partition,power', 'leg,flush,log', 'socket,files']
  test('external tables: ' + faults, simulate_external, args: ['--seeds=1..200', '--faults=' + faults], suite: 'sim',
    timeout: 120)
endforeach
test('external tables: lasting faults', simulate_external, args: ['--seeds=1..200', '--lasting'], suite: 'sim', timeout: 300)
test('external tables: a seed replays', find_program('../replay'), args: [simulate_external], suite: 'sim', timeout: 120)
test('external mutants fit the tree', find_program('mutants/run'), args: ['--fit'], suite: 'unit')

foreach name : ['formats', 'operation', 'recovery', 'requests']
  test('external ' + name, executable('test_external_' + name, 'scenarios/test_@0@.c'.format(name), 'scenarios/scenario.c',
    dependencies: [external_world_dep, cmocka_dep]), suite: 'unit', protocol: 'exitcode')
endforeach

benchmark('external join cost', executable('join-cost', 'join_cost.c', dependencies: core_dep))
