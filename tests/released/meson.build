# SPDX-License-Identifier: GPL-2.0-or-later
test('decoders of earlier releases', find_program('run'), suite: 'unit', timeout: 120,
  args: [executable('released-samples', 'samples.c', dependencies: protocol_dep),
    executable('released-reader', 'reader.c', dependencies: protocol_dep),
    executable('released-records', 'records.c', dependencies: protocol_dep)])
