# SPDX-License-Identifier: GPL-2.0-or-later
# The simulator for external tables; see README.
external_world_lib = static_library('external_world',
  'check.c', 'daemon.c', 'dlm.c', 'effort.c', 'fault_model.c', 'faults.c', 'group.c', 'host.c', 'io.c', 'lasting.c',
  'letters.c', 'lines.c', 'missed.c', 'mistakes.c', 'monitoring.c', 'owner.c', 'pvmove.c', 'refusals.c', 'repair.c', 'run.c',
  'socket.c', 'source.c', 'stale_legs.c', 'status.c', 'storage.c', 'users.c', 'world.c',
  '../../../daemon/status/external_advice.c',
  '../../../daemon/status/external_diagnosis.c',
  '../../../daemon/status/external_doubts.c',
  '../../../daemon/status/external_entries.c',
  '../../../daemon/status/external_failures.c',
  '../../../daemon/status/external_legs.c',
  link_with: transcript_lib, dependencies: [core_dep, corosync_model_dep, kernel_model_dep])
external_world_dep = declare_dependency(link_with: [external_world_lib, sim_shared_lib],
  dependencies: [core_dep, corosync_model_dep, kernel_model_dep])

simulate_external = executable('simulate-external', 'main.c', 'stories.c', 'strikes.c', dependencies: external_world_dep)
# Divided between the suites as in ../meson.build.
seed_runs = [['all faults', 1500, []], ['lasting faults', 200, ['--lasting']]]
foreach faults : ['none', 'kill,slow', 'node,partition,power', 'leg,flush,user-flush,log', 'sector,dead-leg', 'socket,files']
  seed_runs += [[faults, 200, ['--faults=' + faults]]]
endforeach
foreach run : seed_runs
  foreach suite, seeds : {'sim': [1, run[1] / 5], 'sim-rest': [run[1] / 5 + 1, run[1]]}
    range = '@0@..@1@'.format(seeds[0], seeds[1])
    test('external tables, @0@ @1@'.format(run[0], range), simulate_external, args: ['--seeds=' + range] + run[2], suite: suite,
      timeout: 300)
  endforeach
endforeach
foreach name, sample : {'single faults': ['--parts=1..21'], 'pairs of faults': ['--pairs', '--parts=1..21']}
  test('external tables, a sample of ' + name, simulate_external, args: ['search', '--seed=1'] + sample,
    suite: ['sim', 'slow'], timeout: 300)
endforeach
# The unit tests also run with sanitizers, which find leaked memory.
test('external tables, a few seeds', simulate_external, args: ['--seeds=2001..2030'], suite: ['unit', 'leaks'], timeout: 300)
test('external tables, a seed replays', find_program('../replay'), args: [simulate_external], suite: 'sim', timeout: 120)

external_scenario_dep = declare_dependency(dependencies: [external_world_dep, cmocka_dep], link_whole: static_library('external_scenario',
  'scenarios/scenario.c', dependencies: [core_dep, cmocka_dep], override_options: barely_optimized))
foreach name : ['access', 'busy_region', 'debts', 'failed_copy', 'failed_flush', 'failed_legs', 'fencing', 'formats', 'found', 'lenient',
  'misfits', 'operation', 'power_cut', 'reads', 'recovery', 'preloaded', 'keep_log', 'requests', 'tenure', 'unstored_sync',
  'widening', 'wrong_tables']
  program = executable('test_external_' + name, 'scenarios/test_@0@.c'.format(name), dependencies: external_scenario_dep,
    override_options: barely_optimized)
  test('external ' + name, program, suite: ['unit', 'leaks'], protocol: 'exitcode')
  transcribed += name in ['access', 'reads', 'widening'] ? [] : [program] # those take long
endforeach
advice_test = executable('test_external_advice', 'advice/commands.c', 'advice/explore.c', 'advice/phrases.c',
  'advice/reader.c', 'advice/situations.c', c_args: '-Wno-missing-field-initializers', dependencies: external_scenario_dep)
test('external advice', advice_test, suite: ['sim', 'slow'], protocol: 'exitcode', timeout: 300)
test('external advice, all pairs of faults', advice_test, env: ['ADVICE_ALL=1'], suite: 'sim-rest', protocol: 'exitcode', timeout: 900)

benchmark('external join cost', executable('join-cost', 'join_cost.c', dependencies: core_dep))
