# SPDX-License-Identifier: GPL-2.0-or-later
# Programs that compare fakes with the real thing (tests/FAKES). cluster-tests/uml runs those that need a kernel of their own.
executable('kernel', 'kernel_stories.c', 'kernel_log_server.c', 'kernel_modelled.c', 'kernel_real.c',
  dependencies: [kernel_model_dep, protocol_dep])
executable('disk_facts', 'disk_facts.c', dependencies: port_dep)

libraries = {'sgutils': [sgutils_dep]}
if have_dlm
  libraries += {'dlm': [dlm_dep, dlmcontrol_dep, threads_dep]}
endif
if have_corosync
  libraries += {'corosync': [cpg_dep, quorum_dep, cmap_dep, corosync_common_dep]}
endif
contracts = {}
foreach name, deps : libraries
  contracts += {name: [
    executable(name + '_real', name + '.c', include_directories: root_include, dependencies: deps),
    executable(name + '_fake', name + '.c', '../fakes/@0@.c'.format(name), c_args: '-DWITH_FAKE',
      dependencies: [deps, protocol_dep, cmocka_dep]),
  ]}
endforeach
if have_corosync
  test('corosync_contract', find_program('corosync'),
    args: [contracts['corosync'], executable('corosync_events', 'corosync_events.c', dependencies: libraries['corosync']),
      executable('delivery_timeout', 'delivery_timeout.c', dependencies: port_dep)],
    suite: ['unit', 'slow'], is_parallel: false, timeout: 120)
endif
