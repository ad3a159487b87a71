# SPDX-License-Identifier: GPL-2.0-or-later
# For RHEL and Fedora, but tested only with Debian's rpmbuild: see INSTALL. It calls meson and systemctl
# without the distributions' macros, which Debian lacks, so that the tested commands are those that run elsewhere.

# RHEL 10 has no DLM: rpmbuild --without dlm
%bcond_without dlm

%global _docdir_fmt %%{NAME}
%global ocf_root %{_prefix}/lib/ocf

Name:           mirrorlogd
Version:        0.9.0
Release:        1%{?dist}
Summary:        RAID 1 across shared disks for all nodes of a cluster
License:        GPL-2.0-or-later
Source0:        %{name}-%{version}.tar.gz
# The code uses 128-bit integers.
ExcludeArch:    %{ix86} %{arm}

BuildRequires:  gcc >= 16
BuildRequires:  meson >= 0.63
BuildRequires:  pkgconfig(blkid)
BuildRequires:  pkgconfig(libkmod)
BuildRequires:  pkgconfig(libxml-2.0)
BuildRequires:  pkgconfig(devmapper)
BuildRequires:  pkgconfig(json-c)
BuildRequires:  pkgconfig(libcfg)
BuildRequires:  pkgconfig(libcmap)
BuildRequires:  pkgconfig(libcorosync_common)
BuildRequires:  pkgconfig(libcpg)
BuildRequires:  pkgconfig(libnl-3.0) >= 3.2.26
BuildRequires:  pkgconfig(libqb)
BuildRequires:  pkgconfig(libquorum) >= 3.1.0
BuildRequires:  pkgconfig(libsystemd)
BuildRequires:  pkgconfig(libudev)
BuildRequires:  pkgconfig(libvotequorum)
BuildRequires:  pkgconfig(libxxhash)
BuildRequires:  pkgconfig(roaring)
BuildRequires:  pkgconfig(uuid)
BuildRequires:  sg3_utils-devel
BuildRequires:  systemd-rpm-macros
%if %{with dlm}
BuildRequires:  pkgconfig(libdlm)
BuildRequires:  pkgconfig(libdlmcontrol)
Recommends:     dlm
%endif
Requires:       device-mapper
Requires:       util-linux
Requires(pre):  coreutils device-mapper findutils grep sed
Requires(post): kmod systemd
Requires(preun): coreutils device-mapper grep sed systemd
Requires(postun): coreutils systemd
Recommends:     corosync
Recommends:     /usr/sbin/sendmail
Suggests:       pacemaker

%description
mirrorlogd lets all nodes of a corosync cluster write to one device-mapper
mirror of two to four shared disks. The mirror survives the failure of a node
or a disk, and resyncs only the regions that may differ.

The package has the daemon, mirrorlogctl for the administrator, units for
systemd, and agents for Pacemaker.

The kernel needs the modules dm-mirror, dm-log-userspace, dm-delay,
dm-zero and loop. Each node needs an explicit ID in corosync.conf.

The package is protected from dnf. Remove it with rpm -e.

%prep
%setup -q

%build
%set_build_flags
meson setup build --buildtype=plain --prefix=%{_prefix} --sbindir=%{_sbindir} --libexecdir=%{_libexecdir} \
    --datadir=%{_datadir} --mandir=%{_mandir} -Docf_dir=%{ocf_root}/resource.d \
    -Dtests=disabled -Dcorosync=enabled -Dsystemd=enabled -Ddlm=%{?with_dlm:enabled}%{!?with_dlm:disabled}
meson compile -C build --verbose %{?_smp_mflags}

%install
meson install -C build --no-rebuild --destdir=%{buildroot}
install -D -m 644 contrib/debian/mirrorlogd.default %{buildroot}%{_sysconfdir}/default/%{name}
install -D -m 644 contrib/sos/mirrorlogd %{buildroot}%{_sysconfdir}/sos/extras.d/%{name}
install -D -m 755 contrib/debian/mirrorlogd.prerm %{buildroot}%{_libexecdir}/%{name}/prerm
install -d %{buildroot}%{_sysconfdir}/%{name}/fence
# If the removal is refused, rpm still erases the other packages of the transaction, and dnf adds the daemon's libraries
# to those. So dnf must not try it. Remove the package with rpm -e.
install -d %{buildroot}%{_sysconfdir}/dnf/protected.d
echo %{name} >%{buildroot}%{_sysconfdir}/dnf/protected.d/%{name}.conf

%pre -f contrib/debian/mirrorlogd.preinst

%post
# The daemon is neither enabled nor started, because Pacemaker may be the one that starts it.
if [ "$1" -eq 1 ]; then
    systemctl --no-reload enable mirrorlog-verify.timer mirrorlog-notify.timer || :
fi
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload || :
    if [ "$1" -eq 1 ]; then
        systemctl start mirrorlog-verify.timer mirrorlog-notify.timer || :
    else
        # An active mirror needs this driver, and the daemon does not load it while a leg is failed.
        modprobe --quiet loop || :
        # A running daemon re-executes itself, and its mirrors stay active.
        systemctl try-reload-or-restart mirrorlogd.service || :
    fi
fi

%triggerun -- mirrorlogd < 0.6
# Only the upgrade that brings this timer enables it, so that it stays off if the administrator disables it.
systemctl --no-reload enable mirrorlog-notify.timer || :
if [ -d /run/systemd/system ]; then
    systemctl start mirrorlog-notify.timer || :
fi

%preun
if [ "$1" -eq 0 ]; then
    %{_libexecdir}/%{name}/prerm check-removal || exit 1
    systemctl --no-reload disable mirrorlogd.service mirrorlog@.service mirrorlog-verify.timer mirrorlog-notify.timer || :
    if [ -d /run/systemd/system ]; then
        systemctl stop mirrorlogd.service mirrorlog-verify.timer mirrorlog-notify.timer || :
    fi
fi

%postun
if [ "$1" -eq 0 ]; then
    rm -rf /run/mirrorlogd /run/mirrorlogd.pid /run/mirrorlog-notify
    if [ -d /run/systemd/system ]; then
        systemctl daemon-reload || :
    fi
fi

%files
%license COPYING
%doc NEWS protocol/ACTIVATION protocol/COMMANDS protocol/DATA-PATH protocol/EXTERNAL protocol/FENCING
%doc protocol/FORMATS protocol/GUARANTEES protocol/HAZARDS protocol/HEARTBEAT protocol/JSON protocol/LEG-CHANGES
%doc protocol/LIMITS protocol/README protocol/RECORDS protocol/WRITER
%config(noreplace) %{_sysconfdir}/default/%{name}
%config(noreplace) %{_sysconfdir}/dnf/protected.d/%{name}.conf
%dir %{_sysconfdir}/%{name}
%dir %attr(0700,root,root) %{_sysconfdir}/%{name}/fence
%dir %{_sysconfdir}/sos
%dir %{_sysconfdir}/sos/extras.d
%config(noreplace) %{_sysconfdir}/sos/extras.d/%{name}
%{_sbindir}/mirrorlog-notify
%{_sbindir}/mirrorlogctl
%{_sbindir}/mirrorlogd
%{_libexecdir}/%{name}/
%dir %{ocf_root}
%dir %{ocf_root}/resource.d
%{ocf_root}/resource.d/mirrorlog/
%{_unitdir}/mirrorlog*
%{_udevrulesdir}/65-mirrorlog.rules
%{_datadir}/%{name}/
%{_datadir}/bash-completion/
%{_mandir}/man7/mirrorlog*.7*
%{_mandir}/man8/mirrorlog*.8*

%changelog
* Sat Jan 09 2027 mirrorlogd developers <mirrorlogd@example.org> - 0.9.0-1
- See NEWS.

* Tue Jan 05 2027 mirrorlogd developers <mirrorlogd@example.org> - 0.8.0-1
- See NEWS.

* Sun Jan 03 2027 mirrorlogd developers <mirrorlogd@example.org> - 0.7.0-1
- See NEWS.

* Fri Jan 01 2027 mirrorlogd developers <mirrorlogd@example.org> - 0.6.0-1
- See NEWS.

* Thu Dec 31 2026 mirrorlogd developers <mirrorlogd@example.org> - 0.5.0-1
- See NEWS.
