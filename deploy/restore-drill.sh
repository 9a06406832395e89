#!/usr/bin/env bash
# Tests a backup by restoring it into three temporary controllers on loopback. It compares each
# controller's state with the file, writes an entry, prints the elapsed time, and removes
# everything. Running clusters are not affected.
#   restore-drill.sh FILE
set -euo pipefail

usage() { sed -n '2,5s/^# \{0,1\}//p' "$0"; }
fail() {
    echo "restore-drill: $*" >&2
    exit 1
}
case "${1:-}" in
    -h | --help)
        usage
        exit 0
        ;;
esac
if (($# != 1)) || [[ $1 == -* ]]; then
    usage >&2
    exit 2
fi
backup=$(readlink -f -- "$1")
here=$(dirname "$(readlink -f "$0")")
built=$here/../build/release/bin
[[ ! $here/../build/quick/bin/kvorumctl -nt $built/kvorumctl ]] || built=$here/../build/quick/bin
PATH=$PATH:$here:$built # in the archive of a release, and in a checkout
# The caller's settings for another cluster must not apply to these controllers.
for name in "${!KVORUM_@}"; do
    unset "$name"
done

directory=$(mktemp -d "${TMPDIR:-/tmp}/kvorum-drill.XXXXXX")
pids=()
clean_up() {
    trap - EXIT INT TERM
    {
        ((${#pids[@]} == 0)) || kill -KILL "${pids[@]}" || true
        wait # reports each killed process
    } 2>/dev/null
    rm -rf "$directory"
}
trap clean_up EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

# Prints all values of a field of the JSON document on stdin, one per line.
values_of() { grep -o "\"$1\": *\"[^\"]*\"" | sed 's/.*"\([^"]*\)"$/\1/'; }
counts_of() { grep -E '"(topics|partitions|brokers|quotas|acls|credentials)":' <<<"$1"; }

summary=$(kvorumctl -o json backup check "$backup")
expected=$(values_of restored_state_hash <<<"$summary")

# Use TLS, because other users of this machine must not read the backup's SCRAM credentials.
kvorumctl tls dev-certificates "$directory/certificates" >/dev/null
for node in 1 2 3; do
    kvorumd run --node-id "$node" --data-dir "$directory/data-$node" --client-listener 127.0.0.1:0 \
        --controller-listener 127.0.0.1:0 --http-listener off --authorization on --super-users User:admin \
        --tls-directory "$directory/certificates/controller-$node" >"$directory/$node.log" 2>&1 &
    pids+=($!)
done
endpoints=""
for node in 1 2 3; do
    give_up=$((SECONDS + 30))
    until address=$(grep -om1 'kvorumd waiting .*' "$directory/$node.log"); do
        if ! kill -0 "${pids[node - 1]}" 2>/dev/null || ((SECONDS >= give_up)); then
            fail "controller $node does not start: $(tail -n 3 "$directory/$node.log")"
        fi
        read -rt 0.05 <> <(:) || true
    done
    address=${address#* clients=}
    endpoints+=${endpoints:+,}${address%% *}
done
ctl=(kvorumctl --endpoints "$endpoints" --tls-directory "$directory/certificates/admin" --timeout 60s)

begin=$(date +%s%N)
"${ctl[@]}" cluster init --from-backup "$backup" --trust-backup >/dev/null
restored_at=$(date +%s%N)
hashes=$("${ctl[@]}" -o json snapshot make | values_of state_hash)
# The state of a Kafka cluster depends on the time of the restore, so its backup names no hash.
expected=${expected:-${hashes%%$'\n'*}}
[[ $hashes == "$expected"$'\n'"$expected"$'\n'"$expected" ]] ||
    fail "the controllers have states of hash ${hashes//$'\n'/, }; the backup gives $expected"
# Write to a separate namespace, which has not reached any limit.
"${ctl[@]}" entry put --namespace restore-drill tried "$(date -u +%FT%TZ)" >/dev/null

again=$("${ctl[@]}" backup save - 2>/dev/null | kvorumctl -o json backup check -)
[[ $(counts_of "$again") == "$(counts_of "$summary")" ]] ||
    fail "the restored cluster holds $(counts_of "$again"), the backup $(counts_of "$summary")"
kvorumctl backup check "$backup"
milliseconds=$(((restored_at - begin) / 1000000))
printf 'three controllers have it, and take writes; restored in %d.%03d seconds\n' $((milliseconds / 1000)) $((milliseconds % 1000))
