# shellcheck shell=bash
# The emulated hosts n1 and n2, on a bridge in the namespaces that run.sh has created. The arguments of the script that reads
# this file begin with the directory of system.sh, and a directory for the logs.
set -euo pipefail

system=$1
job=$2
NETWORK=10.77.0
# Only a failing test waits this long.
PATIENCE_S=900

declare -A emulators

say() { printf '\n▸ %s (%s s)\n' "$*" $SECONDS; }

fail() {
    echo "${0##*/}: $*; the hosts' logs are in $job" >&2
    exit 1
}

# Repeats a command until it succeeds. $1 says what is awaited.
await() {
    local deadline=$((SECONDS + PATIENCE_S))
    until "${@:2}"; do
        ((SECONDS < deadline)) || fail "waited $PATIENCE_S s in vain for $1"
        sleep 1
    done
}

# Runs a command line as root on the host $1.
on() {
    ssh -F none -i "$system/key" -o BatchMode=yes -o LogLevel=ERROR -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null \
        -o ServerAliveInterval=$((PATIENCE_S / 3)) "root@$NETWORK.1${1#n}" "$2"
}

# Starts the host $1 from a new copy of the disk. Further arguments are for QEMU.
switch_on() {
    ip tuntap add "$1" mode tap
    ip link set "$1" master switch up

    # Apart from the console and the name, the kernel's options only save time under emulation.
    TMPDIR=$job qemu-system-aarch64 -machine virt -cpu cortex-a72 -m 2048 -nodefaults -display none -no-reboot \
        -serial "file:$job/$1.log" -device virtio-rng-pci -drive "file=$system/disk,format=raw,if=virtio,snapshot=on" \
        -netdev "tap,id=net,ifname=$1,script=no,downscript=no" \
        -device "virtio-net-pci,netdev=net,mac=52:54:00:77:00:0${1#n},romfile=" \
        -kernel "$system/kernel" -initrd "$system/initrd" \
        -append "console=ttyAMA0 systemd.journald.forward_to_console systemd.show_status=no systemd.hostname=$1 \
            quiet panic=-1 mitigations=off cryptomgr.notests norandmaps" "${@:2}" </dev/null &
    emulators[$1]=$!
}

has_booted() {
    kill -0 "${emulators[$1]}" || fail "$1 has stopped"
    grep -qs 'Startup finished' "$job/$1.log"
}

cut_power() {
    kill -KILL "${emulators[$1]}"
    wait "${emulators[$1]}" 2>/dev/null || true
}

# The first process of a PID namespace has the number 1.
[[ $$ == 1 ]] || fail 'this script runs only in namespaces of its own; use tests/arm64/run.sh'
ip link set lo up
# A bridge would otherwise change its MAC address when a port is added or removed.
ip link add switch address 52:54:00:77:00:ff up type bridge
ip address add $NETWORK.1/24 dev switch
