#!/bin/sh
# Runs at each boot of a guest. The kernel command line has the address.
set -eu

ip address add "$(sed 's/.*vm\.address=\([^ ]*\).*/\1/' /proc/cmdline)" dev eth0
ip link set eth0 up
echo "InitiatorName=iqn.2000-01.test:$(cat /proc/sys/kernel/hostname)" >/etc/iscsi/initiatorname.iscsi
mount -t 9p -o trans=virtio,ro,msize=512000 share /share
# Loaded while udev runs, so that the disks get their links in /dev/disk/by-id.
if grep -q 'vm\.disks' /proc/cmdline; then
    modprobe -a sd_mod virtio_scsi
fi
