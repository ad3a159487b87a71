# SPDX-License-Identifier: GPL-2.0-or-later
project('mirrorlogd', 'c',
  version: '0.9.0',
  license: 'GPL-2.0-or-later',
  meson_version: '>=0.63.0',
  # gnu2x is C23. meson knows the name gnu23 only from version 1.4 on, and Debian 12 has 1.0.
  default_options: ['c_std=gnu2x', 'warning_level=2', 'buildtype=debugoptimized', 'b_ndebug=false', 'b_pie=true',
    'b_staticpic=false'])

cc = meson.get_compiler('c')
if not cc.version().version_compare(cc.get_id() == 'clang' ? '>=22' : '>=16')
  error('mirrorlogd needs GCC 16 or clang 22, or a later one: this compiler is @0@ @1@. Name another one in CC'.format(cc.get_id(),
    cc.version()))
endif
if cc.get_define('__SIZEOF_INT128__') == ''
  error('mirrorlogd needs a 64-bit system: this compiler has no __int128')
endif
if not cc.has_header_symbol('unistd.h', 'close_range', args: '-D_GNU_SOURCE')
  error('mirrorlogd needs glibc 2.34 or later: this C library has no close_range()')
endif
if not cc.has_header_symbol('linux/loop.h', 'LOOP_CONFIGURE')
  error('mirrorlogd needs Linux 5.10 or later: these kernel headers have no LOOP_CONFIGURE')
endif

add_project_arguments(
  cc.get_supported_arguments(
    '-Wshadow',
    '-Wconversion',
    '-Wno-sign-conversion',
    '-Wno-gnu-variable-sized-type-not-at-end', # the kernel's headers of messages, one after the other
    '-Wstrict-prototypes',
    '-Wmissing-prototypes',
    '-Wold-style-definition',
    '-Wwrite-strings',
    '-Wpointer-arith',
    '-Wvla',
    '-Wundef',
    '-fno-strict-aliasing',
    # Without this, GCC leaves the rest of a union uninitialized if its initializer names a shorter member. Records, events and
    # effects are such unions. clang always clears it.
    '-fzero-init-padding-bits=all'),
  '-D_GNU_SOURCE',
  '-DMIRRORLOGD_VERSION="@0@"'.format(meson.project_version()),
  language: 'c')

# The daemon is root and reads what others wrote: disks, frames, the control socket. glibc's checks need an optimizing
# compiler, and take away what the sanitizers look at.
add_project_arguments(cc.get_supported_arguments('-fstack-protector-strong'), language: 'c')
add_project_link_arguments(cc.get_supported_link_arguments('-Wl,-z,relro', '-Wl,-z,now'), language: 'c')
if get_option('optimization') not in ['0', 'plain'] and get_option('b_sanitize') == 'none'
  add_project_arguments('-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=2', language: 'c')
endif

# With sanitizers gcc loses sight of value ranges, and these warnings become false.
if cc.get_id() == 'gcc' and get_option('b_sanitize') != 'none'
  add_project_arguments('-Wno-format-truncation', '-Wno-stringop-truncation', '-Wno-maybe-uninitialized', '-Wno-array-bounds',
    language: 'c')
endif

# Includes are written from the root of the tree: "protocol/kernel/ulog.h".
root_include = include_directories('.')

# Without these there is nothing to build.
# CRoaring 0.2 has no pkg-config file, and its version numbers are enumerators. 3.0 renamed the iterator functions.
roaring_lib = cc.find_library('roaring', has_headers: 'roaring/roaring.h')
roaring_include = '#include <roaring/roaring.h>'
if not cc.compiles(roaring_include + '''
    static_assert(ROARING_VERSION_MAJOR > 0 || ROARING_VERSION_MINOR * 1000 + ROARING_VERSION_REVISION >= 2066, "");''',
    name: 'CRoaring >= 0.2.66')
  error('CRoaring 0.2.66 or later is required')
endif
roaring_dep = declare_dependency(dependencies: roaring_lib,
  compile_args: cc.has_header_symbol('roaring/roaring.h', 'roaring_iterator_init') ? ['-DHAVE_ROARING_ITERATOR_INIT'] : [])
uuid_dep = dependency('uuid')
xxhash_dep = dependency('libxxhash')
threads_dep = dependency('threads')

# The daemon and its tool, and what they can be built with and without.
daemon_opt = get_option('daemon')
qb_dep = dependency('libqb', required: daemon_opt)
nl_dep = dependency('libnl-3.0', version: '>=3.2.26', required: daemon_opt)
json_dep = dependency('json-c', required: daemon_opt)
devmapper_dep = dependency('devmapper', required: daemon_opt)
blkid_dep = dependency('blkid', required: daemon_opt)
udev_dep = dependency('libudev', required: daemon_opt)
kmod_dep = dependency('libkmod', required: daemon_opt)
xml_dep = dependency('libxml-2.0', include_type: 'system', required: daemon_opt)
sgutils_dep = cc.find_library('sgutils2', has_headers: 'scsi/sg_cmds_extra.h', required: daemon_opt)
build_daemon = (daemon_opt.allowed() and qb_dep.found() and nl_dep.found() and json_dep.found() and devmapper_dep.found()
  and blkid_dep.found() and udev_dep.found() and kmod_dep.found() and sgutils_dep.found() and xml_dep.found())

cpg_dep = dependency('libcpg', required: get_option('corosync'))
cmap_dep = dependency('libcmap', required: get_option('corosync'))
quorum_dep = dependency('libquorum', version: '>=3.1.0', required: get_option('corosync'))
dlm_dep = dependency('libdlm', required: get_option('dlm'))
dlmcontrol_dep = dependency('libdlmcontrol', required: get_option('dlm'))
cfg_dep = dependency('libcfg', required: get_option('corosync'))
votequorum_dep = dependency('libvotequorum', required: get_option('corosync'))
systemd_dep = dependency('libsystemd', required: get_option('systemd'))
corosync_common_dep = dependency('libcorosync_common', required: get_option('corosync'))
have_corosync = (cpg_dep.found() and cmap_dep.found() and quorum_dep.found() and corosync_common_dep.found()
  and cfg_dep.found() and votequorum_dep.found())
have_dlm = have_corosync and dlm_dep.found() and dlmcontrol_dep.found()

config = configuration_data()
config.set('HAVE_COROSYNC', have_corosync, description: 'CPG and quorum of corosync')
config.set('HAVE_DLM', have_dlm, description: 'libdlm, for --fencing=dlm')
config.set('HAVE_SYSTEMD', systemd_dep.found(), description: 'sd_notify(3)')
fence_dir = get_option('prefix') / get_option('libexecdir') / 'mirrorlogd'
config.set_quoted('FENCE_PROGRAM_DEFAULT', fence_dir / 'fence-pacemaker')
config.set_quoted('SBIN_DIR', get_option('prefix') / get_option('sbindir'))
configure_file(output: 'config.h', configuration: config)

subdir('common')
subdir('protocol')
subdir('daemon')
subdir('contrib')
subdir('tests')
subdir('cluster-tests')

summary({
  'daemon and tool': build_daemon,
  'corosync': have_corosync,
  'fencing by dlm': have_dlm,
  'service manager': systemd_dep.found(),
}, section: 'Features', bool_yn: true)
summary({
  'unit tests': build_tests,
  'fuzzers': build_fuzzers,
  'assertions': get_option('b_ndebug') != 'true',
  'sanitizers': get_option('b_sanitize'),
}, section: 'Tests', bool_yn: true)
