#!/usr/bin/env bash
# Saves a backup of the metadata as DIR/kvorum-<UTC time>.backup, checks it, and then removes older
# ones: every backup of the last two days stays, and the newest of each day for two weeks. If anything
# fails, nothing is removed. For a timer; copying the files elsewhere is another program's work.
#   backup.sh DIR [OPTION OF kvorumctl …]     for example --timeout 1m; KVORUM_ENDPOINTS and the like count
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
PATH=$PATH:$here:$here/../build/release/bin # in the archive of a release, and in a checkout

# Names sort by time, and say it whatever became of the files' own times.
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
# What runs that were killed have left.
for part in "$directory"/kvorum-????-??-??T??-??-??Z.backup.part; do
    [[ ${part##*/kvorum-} < $all_since ]] && rm -- "$part"
done
exit 0
