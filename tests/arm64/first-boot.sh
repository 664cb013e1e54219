#!/bin/bash
# The first process of the guest that system.sh starts. It installs the packages that were only extracted.
set -euo pipefail

if [[ $$ != 1 || $0 != /first-boot ]]; then
    echo 'This script runs only in the guest; use tests/arm64/run.sh' >&2
    exit 64
fi

export PATH=/usr/sbin:/usr/bin HOME=/root LC_ALL=C DEBIAN_FRONTEND=noninteractive

# stty waits until the console has sent its output. The kernel panics if this process ends before the power is off.
trap 'sync; stty sane; echo o >/proc/sysrq-trigger; sleep 60' EXIT
mount -t proc proc /proc
mount -t devtmpfs dev /dev
mount -t tmpfs run /run
ln -s /proc/self/fd /dev/fd

install_packages() {
    dpkg --force-depends --force-unsafe-io --force-confnew --path-exclude='/usr/share/'{doc,man,locale}'/*' --install "$@"
}

# Compiling Python's library would take minutes.
mkdir -p /etc/python3
printf '[DEFAULT]\nbyte-compile = none\n' >/etc/python3/debian_config
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
chmod 755 /usr/sbin/policy-rc.d

# The scripts of the other packages need users, directories and awk.
cd /packages
for package in base-passwd mawk base-files; do
    install_packages "$package"_*.deb
    rm "$package"_*.deb
done
install_packages ./*.deb
cd /
rm -r /packages /usr/sbin/policy-rc.d
depmod

# The hosts share this key, so root can log in from one to the other.
install -d -m 700 /root/.ssh
mv /root/key /root/.ssh/id_ed25519
mv /root/key.pub /root/.ssh/authorized_keys
echo "* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >/root/.ssh/known_hosts

# A host gets its name from the kernel's command line, and the name determines its address.
rm -f /etc/hostname /etc/resolv.conf
: >/etc/apt/sources.list
: >/etc/machine-id
printf '%s\n' '127.0.0.1 localhost' '10.77.0.11 n1' '10.77.0.12 n2' >/etc/hosts
cat >/etc/systemd/system/address.service <<'END'
[Unit]
Before=network.target network-online.target

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -ec 'ip address add "$$(hostname -i)/24" dev eth0; ip link set eth0 up'

[Install]
WantedBy=multi-user.target
END
systemctl enable address.service

# Without udev, the console's device unit never appears. The timers would only take processor time.
systemctl mask serial-getty@.service getty.target timers.target e2scrub_reap.service

echo 'The system is installed.'
