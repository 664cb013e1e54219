# shellcheck shell=sh
# Stands for `sbd`: notes how it is called and answers like it.
# For hosts of a lab only.
cat > /run/relevo/bin/sbd <<'END'
#!/bin/sh
echo "$*" >> /var/log/sbd-calls
case "$*" in
query-watchdog) printf '\nDiscovered 1 watchdog devices:\n\n[1] /dev/mock\nIdentity: Mock\nDriver: mock\n\n';;
watch) exec sleep 1000;;
*dump) grep -- '-4 .* create$' /var/log/sbd-calls | tail -n 1 |
    sed 's/.*-4 \([0-9]*\) -1 \([0-9]*\).*/Timeout (watchdog) : \2\nTimeout (allocate) : 2\nTimeout (loop)     : 1\nTimeout (msgwait)  : \1/';;
*list) printf '0\tnodo1\tclear\t\n';;
esac
END
printf '[Service]\nExecStart=/usr/sbin/sbd watch\n' > /run/systemd/system/sbd.service
