#!/bin/bash
# A fence agent for the test bed's power switch. The port is the name of a guest.
action=reboot
port=
node=
[ "${1-}" != -o ] || exec <<<"action=$2"
while IFS='=' read -r key value; do
    case $key in
    action) action=$value ;;
    port | plug) port=$value ;;
    nodename) node=$value ;;
    esac
done

if [ "$action" = metadata ]; then
    cat <<END
<resource-agent name="fence_vm" shortdesc="Power switch of the test bed">
  <longdesc>Switches the guests of the test bed.</longdesc>
  <parameters>
    <parameter name="action"><content type="string" default="reboot"/></parameter>
    <parameter name="port"><content type="string"/></parameter>
  </parameters>
  <actions>
    <action name="on"/><action name="off"/><action name="reboot"/><action name="monitor"/><action name="metadata"/>
  </actions>
</resource-agent>
END
    exit
fi

exec 3<>/dev/tcp/power-switch/7777 || exit 1
echo "$HOSTNAME $action ${port:-$node}" >&3
read -r -t 30 answer <&3 && [ "$answer" = 'done' ]
