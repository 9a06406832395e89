#!/bin/sh
# Applies the value etcd.tenants. The chart's Job runs it.
# Usage: apply-tenants.sh [SUBJECT FLAGS] ...    A subject is "TENANT" or "TENANT PRINCIPAL".
#
# An entry of the store lists the users that the values have bound. Those that are no longer in the values are unbound,
# and users that were added in another way are left alone.
set -efu
not_found=3
newline='
'
listed=$(for word; do case $word in *" User:"*) printf '%s\n' "$word" ;; esac done)

kvorumctl status --wait
managed=$(kvorumctl entry get users --namespace kvorum-chart --raw) || [ $? = $not_found ]
printf '%s\n' "$managed" | while IFS= read -r user; do
    case $newline$newline$listed$newline in
        *"$newline$user$newline"*) ;;
        *) kvorumctl tenant unbind "${user%% *}" --principal="${user#* }" --if-exists || [ $? = $not_found ] ;;
    esac
done
# The list is stored first, so that it covers every user that an interrupted Job has bound.
if [ "$listed" != "$managed" ]; then
    printf %s "$listed" | kvorumctl entry put users --namespace kvorum-chart --value-file -
fi

# Binding User:ANONYMOUS again would undo a client's `etcdctl auth enable`, which leaves a root with only roles.
bind_anonymous() {
    described=$(kvorumctl tenant describe "$1")
    case $(printf %s "$described" | tr -s ' ') in
        *"${newline}User:ANONYMOUS "*) ;;
        *"${newline}User:root role "*)
            echo "tenant $1 has enabled authentication, so User:ANONYMOUS stays unbound"
            return
            ;;
    esac
    # shellcheck disable=SC2086 # the flags are split on purpose
    kvorumctl tenant bind "$1" --principal=User:ANONYMOUS $2
}

# shellcheck disable=SC2086 # the flags are split on purpose
while [ $# -gt 0 ]; do
    case $1 in
        *" User:ANONYMOUS") bind_anonymous "${1%% *}" "$2" ;;
        *" "*) kvorumctl tenant bind "${1%% *}" --principal="${1#* }" $2 ;;
        *)
            kvorumctl tenant create "$1" --if-not-exists $2
            kvorumctl tenant alter "$1" $2
            ;;
    esac
    shift 2
done
