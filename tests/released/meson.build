# SPDX-License-Identifier: GPL-2.0-or-later
test('refusal of old daemons', find_program('refusal'), suite: ['unit', 'source'])
test('decoders of the previous release', find_program('run'), suite: ['unit', 'slow'], timeout: 120,
  args: [executable('released-samples', 'samples.c', dependencies: protocol_dep),
    executable('released-reader', 'reader.c', dependencies: protocol_dep),
    executable('released-records', 'records.c', dependencies: protocol_dep)])
