# Stands for `sbd`: notes how it is called and answers like it.
# For hosts of a lab only.
cat > /run/relevo/bin/sbd <<'END'
#!/bin/sh
echo "$*" >> /var/log/sbd-calls
case "$*" in
query-watchdog) printf '\nDiscovered 1 watchdog devices:\n\n[1] /dev/mock\nIdentity: Mock\nDriver: mock\n\n';;
watch) exec sleep 1000;;
*list) printf '0\tnodo1\tclear\t\n';;
esac
END
printf '[Service]\nExecStart=/usr/sbin/sbd watch\n' > /run/systemd/system/sbd.service
