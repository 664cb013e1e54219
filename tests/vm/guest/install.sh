#!/bin/sh
# Turns the base image into a guest. Runs in a chroot, with this directory in /mnt and Relevo's packages, unless
# upstream is tested, in /srv/relevo.
set -eu
export DEBIAN_FRONTEND=noninteractive LC_ALL=C PATH=/usr/sbin:/usr/bin:/sbin:/bin

if [ -d /srv/relevo ]; then
    cd /srv/relevo
    dpkg --install relevo_*.deb corosync_*.deb pacemaker_*.deb pacemaker-cli-utils_*.deb pcs_*.deb crmsh_*.deb
    rm /srv/pacemaker-remote_*.deb
    mv pacemaker-remote_*.deb /srv
fi

cd /mnt
install -m 755 agent.py /usr/local/sbin/vm-agent
install -m 755 setup.sh /usr/local/sbin/vm-setup
install -m 755 fence_vm.sh /usr/sbin/fence_vm
install -D -m 755 tracker.sh /usr/lib/ocf/resource.d/vm/Tracker
install -D -m 755 records.sh /usr/lib/ocf/resource.d/vm/Records
install -m 755 record_server.py /usr/local/sbin/record-server
install -m 755 locked_writer.py /usr/local/sbin/locked-writer
install -m 644 agent.service /etc/systemd/system/vm-agent.service
install -m 644 setup.service /etc/systemd/system/vm-setup.service
mkdir /share
echo hacluster:hacluster | chpasswd
rm -f /etc/hostname /etc/resolv.conf /etc/corosync/corosync.conf
: >/etc/machine-id
cat >/etc/systemd/journald.conf <<END
[Journal]
Storage=volatile
ReadKMsg=no
ForwardToConsole=yes
TTYPath=/dev/hvc0
MaxLevelConsole=info
END

# Every service costs seconds under emulation, so only pcsd starts at boot. Debian enables sbd on installation.
cd /etc/systemd/system
rm -rf multi-user.target.wants/* sockets.target.wants/* timers.target.wants getty.target.wants ./*.requires
rm -rf remote-fs.target.wants
find /lib/systemd/system-generators -mindepth 1 ! -name rpc-pipefs-generator -delete
ln -s ../vm-agent.service ../vm-setup.service /lib/systemd/system/pcsd.service multi-user.target.wants
for unit in getty.target timers.target dev-hugepages.mount dev-mqueue.mount sys-kernel-debug.mount \
    sys-kernel-tracing.mount sys-fs-fuse-connections.mount lvm2-lvmpolld.socket systemd-tmpfiles-clean.timer; do
    ln -sf /dev/null $unit
done
for service in systemd-logind open-iscsi lvm2-monitor blk-availability e2scrub_reap kmod-static-nodes ldconfig \
    modprobe@ systemd-sysusers systemd-binfmt systemd-random-seed systemd-udev-trigger systemd-journal-flush \
    systemd-update-utmp systemd-update-utmp-runlevel systemd-user-sessions systemd-sysctl systemd-remount-fs \
    systemd-tmpfiles-setup-dev systemd-journal-catalog-update systemd-firstboot systemd-pstore; do
    ln -sf /dev/null $service.service
done
