#!/bin/bash
# Runs the test programs that JOB/programs lists on one host: unit.sh SYSTEM JOB CHECKOUT. Started by run.sh.
# shellcheck source=hosts.sh
. "$(dirname "$0")/hosts.sh"

checkout=$3

# With -icount, an instruction takes one nanosecond of the host's time, so that slow emulation does not cause timeouts.
switch_on n1 -icount shift=0 -virtfs "local,path=$checkout,mount_tag=checkout,security_model=none,readonly=on"
await 'n1 to boot' has_booted n1
on n1 "uname -srm && mkdir -p ${checkout@Q} && mount -t 9p -o ro,trans=virtio,msize=512000 checkout ${checkout@Q}" </dev/null

count=0
failed=()
while read -r directory && read -r program; do
    say "testing ${directory##*/}"
    count=$((count + 1))
    on n1 'install /dev/stdin /unit-test' <"$program"
    on n1 "cd ${directory@Q} && LANG=C.UTF-8 /unit-test" </dev/null || failed+=("${directory##*/}")
done <"$job/programs"

say "crates tested: $count; failed: ${failed[*]:-none}"
((count > 0 && ${#failed[@]} == 0))
