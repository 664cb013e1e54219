#!/bin/sh
# ocf:vm:Records runs record_server.py. A systemd unit would cost an emulated guest a minute for each reload of systemd.
daemon() { start-stop-daemon --quiet --pidfile /run/records.pid "$@"; }

case $1 in
meta-data)
    cat <<END
<resource-agent name="Records">
  <version>1.1</version>
  <parameters>
    <parameter name="port" required="1"><content type="integer"/></parameter>
    <parameter name="file" required="1"><content type="string"/></parameter>
  </parameters>
  <actions>
    <action name="start" timeout="60s"/><action name="stop" timeout="60s"/>
    <action name="monitor" timeout="60s" interval="60s"/><action name="meta-data" timeout="5s"/>
  </actions>
</resource-agent>
END
    ;;
start)
    daemon --start --oknodo --background --umask 022 --make-pidfile --startas /usr/local/sbin/record-server -- \
        "${OCF_RESKEY_port:?}" "${OCF_RESKEY_file:?}"
    ;;
stop) daemon --stop --oknodo --remove-pidfile --retry 50 ;;
monitor) daemon --status || exit 7 ;;
validate-all) ;;
*) exit 3 ;;
esac
