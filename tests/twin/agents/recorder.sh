#!/bin/sh
# A resource agent that logs its calls and fails on request. The runner replaces @SHARED@ with its directory.
# Variables and functions here are also used by the `script=` faults of scenarios.
D=@SHARED@ R=$OCF_RESOURCE_INSTANCE what=$1
[ "$what" = meta-data ] && exec cat "$0.xml"
read -r N < /run/twin-node
S=/run/twin/$R
[ "$what" = monitor ] && [ "${OCF_RESKEY_CRM_meta_interval:-0}" = 0 ] && what=probe

effect='' value='' lasts=''
F=$D/faults/$R.$N.$what
[ -s "$F" ] && read -r effect value lasts < "$F" && [ "$lasts" = once ] && : > "$F"

read -r unique < /proc/sys/kernel/random/uuid
id=$N.$unique
export -p > "$D/calls/$id"
echo "begin $id $N $R $what ${effect:--}" >> "$D/log"
end() {
    echo "end $id $1" >> "$D/log"
    exit "$1"
}

case $what in stop | demote)
    M=$D/faults/$R.$N.monitor
    [ -s "$M" ] && read -r _ _ monitor_lasts < "$M" && [ "$monitor_lasts" = until-stop ] && : > "$M" ;;
esac

# shellcheck source=/dev/null
case $effect in
    rc) echo "ocf-exit-reason:told to fail" >&2; end "$value" ;;
    slow) sleep "$value" ;;
    slow-fail) sleep "$value"; end 1 ;;
    hang) trap 'echo "note $id TERM" >> "$D/log"' TERM; sleep 600; sleep 600 ;;
    signal) kill "-$value" $$ ;;
    script) . "$D/faults/$value" ;;
esac

state='' score=${OCF_RESKEY_score:-}
[ -s "$S" ] && read -r state < "$S"
case $what in
    start | migrate_from) echo started > "$S"; [ -z "$score" ] || crm_master -l reboot -v "$score" ;;
    stop | migrate_to) : > "$S"; [ -z "$score" ] || crm_master -l reboot -D ;;
    promote) echo promoted > "$S" ;;
    demote) [ -n "$state" ] || end 7; echo started > "$S" ;;
    probe | monitor) case $state in promoted) end 8 ;; "") end 7 ;; esac ;;
esac
end 0
