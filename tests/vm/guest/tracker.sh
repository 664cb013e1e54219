#!/bin/sh
# The resource agent ocf:vm:Tracker. It reports starts and stops on the console, where the runner notes the host's time.
# A stop fails while /run/fail-stop exists, and takes as many seconds as /run/slow-stop says.
state=/run/tracker-${OCF_RESOURCE_INSTANCE-}

case $1 in
meta-data)
    cat <<END
<resource-agent name="Tracker" version="1">
  <version>1.0</version>
  <longdesc lang="en">Reports its starts and stops to the test runner.</longdesc>
  <shortdesc lang="en">Test resource</shortdesc>
  <parameters/>
  <actions>
    <action name="start" timeout="60s"/><action name="stop" timeout="120s"/>
    <action name="monitor" timeout="60s" interval="60s"/><action name="meta-data" timeout="30s"/>
  </actions>
</resource-agent>
END
    ;;
start)
    echo "tracker: $OCF_RESOURCE_INSTANCE started" >/dev/hvc0
    : >"$state"
    ;;
stop)
    [ ! -e /run/fail-stop ] || exit 1
    [ ! -e /run/slow-stop ] || sleep "$(cat /run/slow-stop)"
    rm -f "$state"
    echo "tracker: $OCF_RESOURCE_INSTANCE stopped" >/dev/hvc0
    ;;
monitor) [ -e "$state" ] || exit 7 ;;
validate-all) ;;
*) exit 3 ;;
esac
