# shellcheck shell=sh
# Stands for booth's daemon and client: Debian 12's waits for ever on kernels of today, where the list of addresses ends in
# the same message as it begins.
# For hosts of a lab only.
cat > /run/boothd <<'END'
#!/bin/sh
echo "$*" >> /var/log/booth-calls
case "$*" in
serve*) while :; do sleep 0.2; done;;
daemon*-S*) exec sleep 1000;;
daemon*) setsid "$0" serve "$@" > /dev/null 2>&1 &;;
status*) pgrep -f '[b]oothd serve' > /dev/null || exit 7; echo "booth_state='started'";;
list*) echo 'ticket: gold, leader: NONE';;
peers*) echo 'arbitrator 172.31.0.13';;
*lead*) echo 'no such ticket' >&2; exit 1;;
esac
END
chmod +x /run/boothd && rm /usr/sbin/boothd && cp /run/boothd /usr/sbin/boothd
