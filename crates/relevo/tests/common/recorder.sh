#!/bin/sh
# An OCF agent that logs its actions in /run/actions. An action waits while /run/hold-ACTION exists, and fails if
# /run/fail-ACTION does.
name=${OCF_RESOURCE_INSTANCE%:*}
state=/run/recorder-$name

case $1 in
meta-data)
    cat <<'END'
<resource-agent name="Recorder"><version>1.1</version>
<parameters>
<parameter name="hard"><content type="string"/></parameter>
<parameter name="soft" reloadable="1"><content type="string"/></parameter>
</parameters>
<actions><action name="reload-agent" timeout="20s"/><action name="validate-all" timeout="20s"/></actions>
</resource-agent>
END
    exit
    ;;
monitor)
    # The file has the exit status for the present role.
    exit "$(cat "$state" 2>/dev/null || echo 7)"
    ;;
start | validate-all)
    case ${OCF_RESKEY_hard:-} in bad*)
        echo "ocf-exit-reason:${OCF_RESKEY_hard:-} is invalid" >&2
        exit 6
        ;;
    esac
    [ "$1" = start ] || exit 0
    ;;
esac

echo "$name $1" >>/run/actions
while [ -e "/run/hold-$1" ]; do sleep 0.1; done
[ ! -e "/run/fail-$1" ] || exit 1

case $1 in
start | demote | migrate_from) echo 0 >"$state" ;;
promote) echo 8 >"$state" ;;
stop | migrate_to) rm -f "$state" ;;
esac
