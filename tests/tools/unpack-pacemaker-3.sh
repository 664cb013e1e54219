#!/bin/sh
# Unpacks Debian 13's Pacemaker 3.0 into a directory, without installing it. Only the first call needs a mirror.
#
#   DIRECTORY/root  the packages with their libraries; a lab can run the daemons there with chroot
#   DIRECTORY/bin   crm_simulate, as a script that any user can run on an older system
set -eu

directory=${1:?usage: unpack-pacemaker-3.sh DIRECTORY}
root=$directory/root

if [ ! -d "$root" ]; then
    rm -rf --one-file-system "$root.partial"
    mkdir -p "$directory"
    mmdebstrap --quiet --variant=extract --include=base-files,dash,coreutils,pacemaker,pacemaker-cli-utils \
        --aptopt='Acquire::Check-Valid-Until "false"' trixie "$root.partial"
    mv "$root.partial" "$root"
fi

mkdir -p "$directory/bin"
cat >"$directory/bin/crm_simulate" <<'END'
#!/bin/sh
root=${0%/*}/../root
export PCMK_schema_directory="$root/usr/share/pacemaker"
for loader in "$root"/usr/lib/*-linux-*/ld-linux*; do
    exec "$loader" --library-path "${loader%/*}" "$root/usr/sbin/${0##*/}" "$@"
done
END
chmod 755 "$directory/bin/crm_simulate"
