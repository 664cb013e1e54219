#!/bin/bash
# The first process of the guest that run.sh starts. Its last line is the result.
set -eu

if [[ $$ != 1 || $0 != /init ]]; then
    echo 'This script runs only in the guest; use tests/arm64/run.sh' >&2
    exit 64
fi

omitted=(
    # These need upstream's programs or suites.
    a_script_changes_a_file
    default_timeouts_come_from_the_agent
    mistakes_that_the_schema_allows_are_found
    shared_configurations_conform
    statements_are_completed_clause_by_clause
    upstream_transitions_are_never_refused
    vqsim::
    # These simulations are too long for an emulator.
    corner_cases::
)

share() {
    mkdir -p "$2"
    mount -t 9p -o ro,trans=virtio,msize=512000 "$1" "$2"
}

boot() {
    mount -t proc proc /proc
    mount -t sysfs sys /sys
    mount -t devtmpfs dev /dev
    mkdir /dev/pts /dev/shm
    mount -t devpts pts /dev/pts
    mount -t tmpfs shm /dev/shm
    mount -t tmpfs -o mode=755 run /run
    mount -t tmpfs tmp /tmp
    ln -s /proc/self/fd /dev/fd
    ln -s fd/0 /dev/stdin
    ln -s fd/1 /dev/stdout
    ln -s fd/2 /dev/stderr

    depmod
    modprobe --all virtio_pci virtio_rng 9pnet_virtio 9p
    hostname arm64
    ip link set lo up
}

unit_tests() {
    local directory program count=0 failed=()
    share checkout "$checkout"
    share work "$work"

    while read -r directory && read -r program; do
        [[ -z $crate || ${directory##*/} == "$crate" ]] || continue
        echo "Testing ${directory##*/}"
        count=$((count + 1))
        # A page fault on the share would wait for the host in the middle of a test.
        install "$program" /unit-test
        env --chdir="$directory" /unit-test "${omitted[@]/#/--skip=}" </dev/null || failed+=("${directory##*/}")
    done </programs

    echo "Crates tested: $count; failed: ${failed[*]:-none}"
    ((count > 0 && ${#failed[@]} == 0))
}

export PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LANG=C.UTF-8
{
    read -r part
    read -r crate
    read -r checkout
    read -r work
} </arguments

# stty waits until the console has sent its output. The kernel panics if this process ends before the power is off.
trap 'stty sane; echo o >/proc/sysrq-trigger; sleep 60' EXIT
boot
uname -srm

# The pipe keeps the programs from formatting their output for a terminal.
set -o pipefail
case $part in
    unit) unit_tests ;;
    failover) /relevo lab tour --verbose </dev/null ;;
esac 2>&1 | cat
echo 'arm64: passed'
