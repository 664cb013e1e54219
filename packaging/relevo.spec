# rpm packages with the files of the Debian packages. packaging/build defines `staged` (their trees) and the versions.
%global debug_package %{nil}
%global __os_install_post %{nil}
%global _build_id_links none
# Older systems cannot unpack the default compression of newer rpm versions.
%global _binary_payload %{?quick:w1}%{!?quick:w9}.gzdio

Name: relevo
Version: %{own_version}
Release: 1
Epoch: 1
Summary: Linux high-availability cluster in one program
# The source is GPL-2.0-or-later, but linked crates under Apache-2.0 require version 3. The copyright file has all notices.
License: GPL-3.0-or-later AND BSD-3-Clause
Requires(pre): (shadow-utils or shadow)

%description
Keeps services available on two or more servers: when a node fails, its resources fail over to another node. This package
contains the executable; corosync, pacemaker, pacemaker-remote, pacemaker-cli, pcs and crmsh provide the usual command names
and services.

Relevo reproduces the behaviour and messages of Pacemaker, Corosync and pcs. Their notices are in
/usr/share/licenses/relevo/copyright.

%package -n corosync
Version: %{corosync_version}
Summary: Cluster engine: membership, messaging and quorum (Relevo)
Requires(pre): relevo = 1:%{own_version}
Requires: relevo = 1:%{own_version}

%description -n corosync
Provides cluster membership, quorum and totally ordered messaging between the nodes of a cluster.

%package -n pacemaker
# A virtual IP needs no resource-agents, which Red Hat systems have only in the High Availability repository.
Recommends: curl, resource-agents
Version: %{pacemaker_version}
Summary: Cluster resource manager (Relevo)
Requires(pre): relevo = 1:%{own_version}
Requires: relevo = 1:%{own_version}
Requires: corosync, (dbus or dbus-1), gnutls, pacemaker-cli, psmisc
Conflicts: pacemaker-remote
# Red Hat's pcs and SUSE's booth require these.
Provides: pcmk-cluster-manager = %{pacemaker_version}
Provides: pacemaker-ticket-support = 2.0

%description -n pacemaker
Places, starts, monitors and recovers the resources of a cluster, and fences failed nodes.

%package -n pacemaker-remote
Version: %{pacemaker_version}
Summary: Cluster resource manager for hosts without Corosync (Relevo)
Requires(pre): relevo = 1:%{own_version}
Requires: relevo = 1:%{own_version}
Requires: gnutls, pacemaker-cli, resource-agents
Conflicts: pacemaker
Provides: pcmk-cluster-manager = %{pacemaker_version}

%description -n pacemaker-remote
Lets a cluster run resources on this host, virtual machine or container, which is not a member of the cluster itself.

%package -n pacemaker-cli
Version: %{pacemaker_version}
Summary: Command line tools of the cluster resource manager (Relevo)
Requires(pre): relevo = 1:%{own_version}
Requires: iputils
Requires: relevo = 1:%{own_version}

%description -n pacemaker-cli
Provides crm_mon, crm_resource, cibadmin and the other tools that query and manage a cluster.

%package -n pcs
Version: %{pcs_version}
Summary: Cluster configuration system: pcs and pcsd (Relevo)
Requires: relevo = 1:%{own_version}
Recommends: pacemaker

%description -n pcs
Creates and configures clusters and their resources from any node, on the command line or in a web UI.

%package -n crmsh
Version: %{crmsh_version}
Summary: Shell for the cluster resource manager: crm (Relevo)
Requires: relevo = 1:%{own_version}
Requires: pacemaker-cli

%description -n crmsh
Displays and edits the cluster configuration in a compact syntax, interactively or from scripts.

%install
# Maps Debian's paths to those of rpm distributions.
place() {
    sed 's|^\./|/|; s|^/lib/systemd|/usr/lib/systemd|; s|^/etc/default|/etc/sysconfig|
        s|^/usr/lib/pacemaker|/usr/libexec/pacemaker|; s|^/usr/share/zsh/vendor-completions|/usr/share/zsh/site-functions|'
}
for package in relevo corosync pacemaker pacemaker-remote pacemaker-cli-utils pcs crmsh; do
    cd %{staged}/$package
    find . \( -path ./DEBIAN -o -path ./etc/apt -o -path ./usr/share/doc -o -path ./usr/share/lintian \) -prune -o \
        \( ! -type d -o -empty \) -print | while read -r path; do
        target=$(echo "$path" | place)
        mkdir -p "%{buildroot}$(dirname "$target")"
        cp -a "$path" "%{buildroot}$target"
        case $target in
        /etc/*) [ -d "$path" ] && echo "%%dir $target" || echo "%%config(noreplace) $target" ;;
        *) [ -d "$path" ] && echo "%%dir $target" || echo "$target" ;;
        esac
    done >%{_builddir}/$package.files
done
# On Debian the settings and agents belong to packages that stay. Here they would go with those that are replaced.
cp -r %{staged}/../files/rpm/* %{buildroot}
# SELinux labels a daemon by its path, and ignores the label of a link. The program itself must keep the label of ordinary
# commands, or booth and DRBD may not run the tools. Each script runs a link of its own name, which names the process.
for daemon in corosync pacemakerd pcsd; do
    ln -s ../../sbin/relevo %{buildroot}/usr/libexec/relevo/$daemon
    rm %{buildroot}/usr/sbin/$daemon
    printf '#!/bin/sh\nexec /usr/libexec/relevo/%%s "$@"\n' $daemon >%{buildroot}/usr/sbin/$daemon
    chmod 755 %{buildroot}/usr/sbin/$daemon
done
# The corosync.conf of a migrated node names the distribution's log file.
sed -i '1s|^|/var/log/cluster/corosync.log |' %{buildroot}/etc/logrotate.d/corosync
mkdir -p %{buildroot}/var/log/cluster
mkdir -p %{buildroot}/usr/share/doc/relevo
for part in docs contrib CHANGELOG.md; do
    cp -a %{staged}/relevo/usr/share/doc/relevo/$part %{buildroot}/usr/share/doc/relevo
done
install -D -m 644 %{staged}/relevo.copyright %{buildroot}/usr/share/licenses/relevo/copyright
sed -i 's|/etc/default/|/etc/sysconfig/|' %{buildroot}/usr/lib/systemd/system/*.service
printf 'auth include password-auth\naccount include password-auth\n' >%{buildroot}/etc/pam.d/pcsd
for directory in cib pengine cores blackbox; do mkdir -p %{buildroot}/var/lib/pacemaker/$directory; done
mkdir -p %{buildroot}/var/log/pacemaker %{buildroot}/etc/pacemaker

%pre
getent group haclient >/dev/null || groupadd -r haclient -g 189 || groupadd -r haclient
getent passwd hacluster >/dev/null ||
    useradd -r -g haclient -u 189 -s /sbin/nologin -c "cluster user" hacluster ||
    useradd -r -g haclient -s /sbin/nologin -c "cluster user" hacluster

# Releases up to 0.3.0 gave the program the label of the daemons with a local rule, which an upgrade would keep.
# This is not done after the transaction, which zypper abandons if a later package is refused.
%post
if grep -qs 'bin/relevo ' /etc/selinux/*/contexts/files/file_contexts.local; then
    for path in /usr/sbin/relevo /usr/bin/relevo; do
        semanage fcontext -d $path 2>/dev/null || :
    done
    restorecon /usr/sbin/relevo || :
fi
systemctl daemon-reload >/dev/null 2>&1 || :

%preun
[ "$1" != 0 ] || systemctl --no-reload disable --now relevo.service >/dev/null 2>&1 || :

%pre -n corosync
/usr/libexec/relevo/check-replacement corosync

%pre -n pacemaker
/usr/libexec/relevo/check-replacement pacemaker

%pre -n pacemaker-cli
/usr/libexec/relevo/check-replacement pacemaker-cli

%post -n corosync
systemctl daemon-reload >/dev/null 2>&1 || :

# An upgrade restarts nothing; 'pcs cluster stop' and 'start' switch to the new program.
%preun -n corosync
[ "$1" != 0 ] || systemctl --no-reload disable --now corosync.service >/dev/null 2>&1 || :

%post -n pacemaker
systemctl daemon-reload >/dev/null 2>&1 || :

# Only now are the agents of the replaced packages gone.
%posttrans -n pacemaker
found=$(/usr/sbin/relevo doctor --resources) || { echo 'WARNING: with these packages:'; echo "$found"; } >&2

%preun -n pacemaker
[ "$1" != 0 ] || systemctl --no-reload disable --now pacemaker.service >/dev/null 2>&1 || :

# sbd resets the host when the executable of a running pacemaker-remoted is replaced.
%pre -n pacemaker-remote
/usr/libexec/relevo/check-replacement pacemaker-remote || exit
if systemctl --quiet is-active sbd_remote.service 2>/dev/null; then
    systemctl stop pacemaker_remote.service && touch /run/pacemaker_remote.upgrade
fi

%post -n pacemaker-remote
systemctl daemon-reload >/dev/null 2>&1 || :
! rm /run/pacemaker_remote.upgrade 2>/dev/null || systemctl start pacemaker_remote.service || :

%preun -n pacemaker-remote
[ "$1" != 0 ] || systemctl --no-reload disable --now pacemaker_remote.service >/dev/null 2>&1 || :

%post -n pcs
# SUSE has common-auth and common-account instead of Red Hat's password-auth.
[ -e /etc/pam.d/password-auth ] || sed -i -E 's/^(auth|account) include password-auth$/\1 include common-\1/' /etc/pam.d/pcsd
systemctl daemon-reload >/dev/null 2>&1 || :
[ "$1" != 1 ] || systemctl --no-reload preset pcsd.service >/dev/null 2>&1 || :

%preun -n pcs
[ "$1" != 0 ] || systemctl --no-reload disable --now pcsd.service >/dev/null 2>&1 || :

%postun -n pcs
[ "$1" = 0 ] || systemctl try-restart pcsd.service >/dev/null 2>&1 || :

%files -f relevo.files
/usr/libexec/relevo
%doc /usr/share/doc/relevo
%license /usr/share/licenses/relevo

%files -n corosync -f corosync.files
%dir /var/log/cluster

%files -n pacemaker -f pacemaker.files
%config(noreplace) %attr(644, root, root) /etc/logrotate.d/pacemaker
%config(noreplace) %attr(644, root, root) /etc/sysconfig/pacemaker
%attr(750, hacluster, haclient) /var/lib/pacemaker
%attr(770, hacluster, haclient) %dir /var/log/pacemaker
%attr(750, root, haclient) %dir /etc/pacemaker

%files -n pacemaker-remote -f pacemaker-remote.files
%config(noreplace) %attr(644, root, root) /etc/logrotate.d/pacemaker
%config(noreplace) %attr(644, root, root) /etc/sysconfig/pacemaker
%attr(750, hacluster, haclient) /var/lib/pacemaker
%attr(770, hacluster, haclient) %dir /var/log/pacemaker
%attr(750, root, haclient) %dir /etc/pacemaker

%files -n pacemaker-cli -f pacemaker-cli-utils.files
/usr/lib/ocf/resource.d/pacemaker/attribute
/usr/lib/ocf/resource.d/pacemaker/ping

%files -n pcs -f pcs.files

%files -n crmsh -f crmsh.files
