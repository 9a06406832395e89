#!/usr/bin/env bash
# Saves a metadata backup as DIR/kvorum-<UTC time>.backup, verifies it, and removes older ones. It
# keeps all backups of the last two days and the newest of each day for two weeks. After a failure
# it removes nothing. Run it from a timer, and copy the files elsewhere with another tool.
#   backup.sh DIR [OPTION OF kvorumctl …]     for example --timeout 1m; KVORUM_* variables apply
set -euo pipefail

usage() { sed -n '2,5s/^# \{0,1\}//p' "$0"; }
case "${1:-}" in
    -h | --help)
        usage
        exit 0
        ;;
    '' | -*)
        usage >&2
        exit 2
        ;;
esac
directory=$1
shift
here=$(dirname "$(readlink -f "$0")")
built=$here/../build/release/bin
[[ ! $here/../build/quick/bin/kvorumctl -nt $built/kvorumctl ]] || built=$here/../build/quick/bin
PATH=$PATH:$here:$built # in the archive of a release, and in a checkout

# Use the time in the name, which sorts correctly and does not depend on file timestamps.
time_format=%Y-%m-%dT%H-%M-%SZ
all_since=$(date -u -d '2 days ago' "+$time_format")
daily_since=$(date -u -d '14 days ago' +%F)

file=$directory/kvorum-$(date -u "+$time_format").backup
mkdir -p "$directory"
kvorumctl "$@" backup save "$file"
kvorumctl backup check "$file" >/dev/null

shopt -s nullglob
backups=("$directory"/kvorum-????-??-??T??-??-??Z.backup)
last_day=""
for ((i = ${#backups[@]} - 1; i >= 0; --i)); do # the newest first
    time=${backups[i]##*/kvorum-}
    day=${time%%T*}
    if [[ $time < $all_since && ($day == "$last_day" || $day < $daily_since) ]]; then
        rm -- "${backups[i]}"
    fi
    last_day=$day
done
# Remove partial files left by killed runs.
for part in "$directory"/kvorum-????-??-??T??-??-??Z.backup.part; do
    [[ ${part##*/kvorum-} < $all_since ]] && rm -- "$part"
done
exit 0
