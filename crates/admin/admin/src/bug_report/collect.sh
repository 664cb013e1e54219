# shellcheck shell=sh disable=SC2153
# Collects what a report needs of one node and writes it to standard output, as an archive. It runs on nodes with any
# cluster software, so it is plain sh. The caller puts these values in front of it: NODE, FROM and TO (seconds since
# 1970), PATTERNS (one regular expression a line), LOGS, FILES and
# EXCLUDED (one file a line), SEARCH, SOS and VERBOSE (0 or 1), and BETWEEN (a program for awk). The caller hides the secrets.
export LC_ALL=C
PATH=$PATH:/usr/sbin:/sbin
umask 077
exec 3>&1 >/dev/null
top=$(mktemp -d) || exit 1
trap 'rm -rf "$top"' EXIT
trap 'exit 1' HUP INT TERM
mkdir "$top/$NODE" && cd "$top/$NODE" || exit 1

host=$(uname -n)
say() { printf '%-10s  %s\n' "${host%%.*}:" "$*" | tee -a report.out >&2; }
debug() { if [ "$VERBOSE" = 1 ]; then say "Debug: $*"; else printf '%s\n' "$*" >>report.out; fi; }
have() { command -v "$1" >/dev/null 2>&1; }
each_line() { printf '%s\n' "$1" | sed '/^$/d'; }

unpacked() {
    case $1 in
    *.gz) gzip -dc "$1" ;;
    *.bz2) bzip2 -dc "$1" ;;
    *.xz) xz -dc "$1" ;;
    *) cat "$1" ;;
    esac
}

configured_logs() {
    each_line "$LOGS"
    [ "$SEARCH" = 1 ] || return 0
    printf '%s\n' /var/log/syslog /var/log/messages
    [ "$SOS" = 0 ] || return 0
    sed -n 's/^[[:space:]]*logfile:[[:space:]]*//p' /etc/corosync/corosync.conf 2>/dev/null
    cat /etc/default/pacemaker /etc/sysconfig/pacemaker 2>/dev/null |
        sed -n "s/^[[:space:]]*\(export \)*PCMK_logfile=[\"']*\([^\"' ]*\).*/\2/p"
    printf '%s\n' /var/log/pacemaker/pacemaker.log /var/log/pcsd/pcsd.log
}

from=$(date -d "@$FROM" +%m%d%H%M%S)
to=$(date -d "@$TO" +%m%d%H%M%S)
# Many logs have no year, so a period of a year or more selects all lines.
if [ $((TO - FROM)) -ge $((365 * 86400)) ]; then from=0000000000 to=9999999999; fi

is_excluded() { each_line "$EXCLUDED" | grep -qxF -e "$1" -e "${1##*/}"; }

# A log with its older parts, which logrotate has renamed and perhaps packed.
extract() {
    result=${1##*/}.extract.txt
    if [ -e "$result" ] || is_excluded "$1"; then return 0; fi
    find "${1%/*}" -maxdepth 1 -type f \( -name "${1##*/}" -o -name "${1##*/}[.-]*" \) -newermt "@$FROM" \
        -printf '%T@ %p\n' 2>/dev/null | sort -n | cut -d' ' -f2- | while read -r part; do
        unpacked "$part"
    done | awk -v from="$from" -v to="$to" "$BETWEEN" >"$result"
    [ ! -s "$result" ] || debug "Including the log $1"
}

# A file that the user has asked for, under its own name: the period if it has timestamps, and otherwise all of it.
copy() {
    if [ ! -f "$1" ] || is_excluded "$1"; then return 0; fi
    name=${1##*/}
    [ ! -e "$name" ] || name=$(printf '%s' "$1" | tr / _)
    if unpacked "$1" | awk -v from=0000000000 -v to=9999999999 "$BETWEEN" | grep -q .; then
        unpacked "$1" | awk -v from="$from" -v to="$to" "$BETWEEN"
    else
        unpacked "$1"
    fi >"$(printf '%s' "$name" | sed -E 's/\.(gz|bz2|xz)$//')"
}

system() {
    echo "Platform: $(uname)"
    echo "Kernel release: $(uname -r)"
    echo "Architecture: $(uname -m)"
    echo "Distribution: $(sed -n 's/^PRETTY_NAME="*\([^"]*\)"*$/\1/p' /etc/os-release)"
    echo
    cibadmin --version 2>&1 | head -n 1
    corosync -v 2>&1 | head -n 1
    pcs --version 2>&1 | head -n 1
    echo
    echo "Installed packages:"
    if have dpkg-query; then
        # shellcheck disable=SC2016
        dpkg-query -W -f '${Package} ${Version} ${Architecture}\n' | sort
    else
        rpm -qa --qf '%{name} %{version}-%{release} %{arch}\n' | sort
    fi
}

# What may be asked of any host; what it does not know is left out.
state() {
    for command in uptime 'ps axf' 'ps auxw' 'top -b -n 1' 'ip address' 'ip route' 'ip neighbour' 'ss -nap' \
        'cat /proc/cpuinfo' 'cat /proc/meminfo' lsscsi lspci lsblk mount df; do
        have "${command%% *}" || continue
        printf '+ %s\n' "$command"
        $command 2>&1
    done
}

storage() {
    [ ! -e /proc/drbd ] || cat /proc/drbd
    have drbdadm || return 0
    drbdadm dump 2>&1
    drbdadm status 2>&1
}

locks() {
    have dlm_tool && pidof dlm_controld >/dev/null || return 0
    for what in 'ls -n' dump status dump_config; do
        printf '+ dlm_tool %s\n' "$what"
        # shellcheck disable=SC2086
        dlm_tool $what 2>&1
    done
}

permissions() {
    for directory in /var/lib/pacemaker/cib /var/lib/pacemaker/pengine; do
        found=$(stat -c '%a %U:%G' "$directory" 2>&1)
        [ "$found" = '750 hacluster:haclient' ] ||
            echo "wrong permissions or ownership for $directory: $found; expected 750 hacluster:haclient"
    done
}

system >sysinfo.txt 2>&1
state >sysstats.txt 2>&1
storage >drbd_info.txt 2>&1
locks >dlm_dump.txt 2>&1
permissions >permissions.txt 2>&1
grep -ahE '<parameter .*private=' "${OCF_ROOT:-/usr/lib/ocf}"/resource.d/*/* >private-parameters.txt 2>/dev/null

[ ! -e /etc/corosync/corosync.conf ] || cat /etc/corosync/corosync.conf >corosync.conf
[ ! -e /var/lib/pacemaker/cib/cib.xml ] || cat /var/lib/pacemaker/cib/cib.xml >cib.xml
if have cibadmin && cibadmin -Ql 2>/dev/null >cib.xml.live && [ -s cib.xml.live ]; then
    echo "$host" >RUNNING
    crm_mon -1 2>&1 | grep -v 'Last updated' >crm_mon.txt
    crm_node -p >members.txt 2>&1
    [ "$(awk '/Current DC/ { for (i = 1; i < NF; i++) if ($i == "DC:") print $(i + 1) }' crm_mon.txt)" != "$NODE" ] ||
        echo "$NODE" >DC
else
    echo "$host" >STOPPED
fi
if have corosync-cmapctl && corosync-cmapctl >../cmap 2>/dev/null; then
    mv ../cmap corosync.dump
    corosync-quorumtool -s -i >corosync.quorum 2>&1
    corosync-cfgtool -s >corosync.links 2>&1
    ! have corosync-blackbox || corosync-blackbox >corosync-blackbox-live.txt 2>&1
fi
if [ -s cib.xml ] && [ "$SOS" = 0 ]; then
    crm_verify -V -x cib.xml >crm_verify.txt 2>&1
    if have crm; then
        CIB_file=cib.xml crm configure show >cib.txt 2>&1
    elif have pcs; then
        pcs -f cib.xml config >cib.txt 2>&1
    fi
fi

mkdir pengine
find /var/lib/pacemaker/pengine -type f -name 'pe-*' -newermt "@$FROM" ! -newermt "@$TO" 2>/dev/null |
    while read -r input; do
        cat "$input" >"pengine/${input##*/}"
    done
rmdir pengine 2>/dev/null

find /var/lib/pacemaker/cores /var/lib/corosync -type f -name 'core*' -newermt "@$FROM" 2>/dev/null |
    while read -r core; do
        say "Found core file: $core"
        mkdir -p cores
        gzip -c "$core" >"cores/${core##*/}.gz"
        have gdb || continue
        program=$(gdb -batch -c "$core" 2>/dev/null | sed -n "s/^Core was generated by .\([^' ]*\).*/\1/p")
        gdb -batch -n -ex 'thread apply all bt' "$(command -v "$program")" "$core" >>backtraces.txt 2>/dev/null
    done

configured_logs | while read -r log; do extract "$log"; done
each_line "$FILES" | while read -r file; do copy "$file"; done
if have journalctl; then
    journalctl --no-pager --since "$(date -d "@$FROM" '+%F %T')" --until "$(date -d "@$TO" '+%F %T')" 2>/dev/null \
        >journal.log
fi

echo "Log pattern matches from $NODE:" >analysis.txt
each_line "$PATTERNS" >../patterns
find . -maxdepth 1 \( -name '*.extract.txt' -o -name journal.log \) -exec cat {} + | grep -f ../patterns >>analysis.txt
events='do_state_transition|State transition|new membership|membership|[Qq]uorum|[Ff]enc|STONITH|Result of (start|stop|promote)'
find . -maxdepth 1 -name '*.extract.txt' -exec grep -hE "$events|shutdown|Corosync Cluster Engine" {} + >events.txt
for log in pacemaker.log corosync.log syslog messages; do
    if [ -s "$log.extract.txt" ] && [ ! -e cluster-log.txt ]; then ln -s "$log.extract.txt" cluster-log.txt; fi
done

find . -maxdepth 1 -type f -empty -delete
tar -C "$top" -cf - "$NODE" >&3
