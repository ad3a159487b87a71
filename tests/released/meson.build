# SPDX-License-Identifier: GPL-2.0-or-later
test('decoders of release 0.2', find_program('run'), suite: 'unit', timeout: 120,
  args: [executable('released-samples', 'samples.c', dependencies: protocol_dep),
    executable('released-reader', 'reader.c', dependencies: protocol_dep)])
