#!/usr/bin/env bash
# Saves a metadata backup as DIR/kvorum-<UTC time>.backup, verifies it, and removes older ones. It
# keeps all backups of the last two days and the newest of each day for two weeks. If the volume is
# too full for another, it removes backups first, but never the newest. Run it from a timer, and
# copy the files elsewhere with another tool.
#   backup.sh DIR [OPTION OF kvorumctl …]     for example --timeout 1m; KVORUM_* variables apply
set -euo pipefail

usage() { sed -n '2,6s/^# \{0,1\}//p' "$0"; }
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
shopt -s nullglob

# Sets `expired` to the files that the schedule no longer wants, and `spare` to those that can go for
# lack of space: the expired ones, then all but the last of each day, then the rest, oldest first.
list_backups() {
    local backups=("$directory"/kvorum-????-??-??T??-??-??Z.backup) hourly=() daily=() i time day part
    expired=()
    for part in "$directory"/kvorum-????-??-??T??-??-??Z.backup.part; do # left by killed runs
        [[ ! ${part##*/kvorum-} < $all_since ]] || expired+=("$part")
    done
    newest=${backups[*]: -1}
    for ((i = 0; i < ${#backups[@]} - 1; ++i)); do
        time=${backups[i]##*/kvorum-}
        day=${time%%T*}
        if [[ ${backups[i + 1]##*/kvorum-} == "$day"T* ]]; then
            if [[ $time < $all_since ]]; then expired+=("${backups[i]}"); else hourly+=("${backups[i]}"); fi
        elif [[ $day < $daily_since ]]; then
            expired+=("${backups[i]}")
        else
            daily+=("${backups[i]}")
        fi
    done
    spare=("${expired[@]}" "${hourly[@]}" "${daily[@]}")
}

free_bytes() { echo $(($(stat --file-system --format '%a * %S' "$directory"))); }

# Removes spare backups until $1 bytes are free. Fails if it removed none.
make_room() {
    local count=${#spare[@]}
    while ((${#spare[@]} > 0 && $(free_bytes) < $1)); do
        echo "backup.sh: removing ${spare[0]}, because the volume is full" >&2
        rm -- "${spare[0]}"
        spare=("${spare[@]:1}")
    done
    ((${#spare[@]} < count))
}

list_backups
[[ -z $newest ]] || make_room $(($(stat --format %s "$newest") * 5 / 4)) || true
until { errors=$(kvorumctl "$@" backup save "$file" 2>&1 >&3); } 3>&1; do
    status=$?
    # The store may have grown by more than that quarter since the newest backup.
    if [[ $errors != *"No space left on device"* ]] || ! make_room $((2 * $(free_bytes) + 1)); then
        echo "$errors" >&2
        exit "$status"
    fi
done
[[ -z $errors ]] || echo "$errors" >&2
kvorumctl backup check "$file" >/dev/null

list_backups
rm -f -- "${expired[@]}"
