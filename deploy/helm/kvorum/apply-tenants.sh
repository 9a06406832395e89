#!/bin/sh
# Applies the changes to the value etcd.tenants since the last run. The chart's Job runs it.
# Usage: apply-tenants.sh [SUBJECT FLAGS] ...    A subject is "TENANT" or "TENANT PRINCIPAL".
#
# The store's entry `users` lists the subjects of the last run, and `applied/SUBJECT` has their flags. Only flags that
# differ are applied, so that changes by an operator or by a client's `auth enable` stay. The entry is "new" until a
# subject's first change has succeeded. It is missing for the users that chart 0.7.0 has bound.
set -efu
not_found=3
newline='
'

entry() { kvorumctl entry "$@" --namespace kvorum-chart; }
read_entry() { entry get "$1" --raw || [ $? = $not_found ]; }
write_entry() { printf %s "$2" | entry put "$1" --value-file - >/dev/null; }

has_line() {
    case $newline$1$newline in *"$newline$2$newline"*) return 0 ;; esac
    return 1
}

# Returns whether a kvorumctl command finds its target, and ends the script after any other error.
finds() {
    kvorumctl "$@" >/dev/null && return
    [ $? = $not_found ] || exit 1
    return 1
}

# Prints a flag as it is recorded. A password becomes a salted hash, with the salt of $applied if that has one.
recorded() {
    case $1 in
        --password-file=*)
            digest=$(sha256sum <"${1#*=}") # openssl would ignore the end of a long password
            salt=$(printf %s "$applied" | sed -n 's/^[$]6[$]\([^$]*\).*/\1/p')
            printf '%s\n' "$digest" | openssl passwd -6 -salt "${salt:-$(openssl rand -hex 8)}" -stdin
            ;;
        *) printf '%s\n' "$1" ;;
    esac
}

# Sets $applied and $wanted to the old and the new record of a subject, and $changed to the flags that differ.
compare() {
    applied=$(read_entry "applied/$1")
    wanted='' changed=''
    for flag in $2; do
        line=$(recorded "$flag")
        wanted=$wanted${wanted:+$newline}$line
        has_line "$applied" "$line" || changed="$changed $flag"
    done
}

# A user that was unbound in another way returns only with a new password.
# shellcheck disable=SC2086 # the flags are split on purpose
apply_user() {
    if [ "$applied" != new ] && ! finds tenant unbind "$1" --principal="$2" --dry-run; then
        if [ -z "$applied" ] || [ "$changed" = "${changed#*--password-file=}" ]; then
            echo "$2 was unbound from tenant $1, and stays unbound"
            return
        fi
        changed=$3
    fi
    # This flag confirms a change, so every change needs it.
    case $3 in *--allow-anonymous) changed="${changed% --allow-anonymous} --allow-anonymous" ;; esac
    kvorumctl tenant bind "$1" --principal="$2" $changed
}

# shellcheck disable=SC2086 # the flags are split on purpose
apply() {
    compare "$1" "$2"
    [ -n "$changed" ] || return 0
    tenant=${1%% *}
    if [ "$1" = "$tenant" ] && [ "$applied" = new ]; then
        kvorumctl tenant create "$tenant" --if-not-exists $changed
    elif ! finds tenant describe "$tenant"; then
        echo "tenant $tenant was deleted, so the values of $1 are not applied"
        return
    fi
    if [ "$1" = "$tenant" ]; then
        kvorumctl tenant alter "$tenant" $changed
    else
        apply_user "$tenant" "${1#* }" "$2"
    fi
    write_entry "applied/$1" "$wanted"
}

kvorumctl status --wait
listed=$(for word; do case $word in -*) ;; *) printf '%s\n' "$word" ;; esac done)
managed=$(read_entry users)
printf '%s\n' "$managed" | while IFS= read -r subject; do
    if [ -n "$subject" ] && ! has_line "$listed" "$subject"; then
        case $subject in
            *" "*) kvorumctl tenant unbind "${subject%% *}" --principal="${subject#* }" --if-exists || [ $? = $not_found ] ;;
        esac
        entry delete "applied/$subject" --if-exists >/dev/null
    fi
done
printf '%s\n' "$listed" | while IFS= read -r subject; do
    [ -z "$subject" ] || has_line "$managed" "$subject" || write_entry "applied/$subject" new
done
# The list is stored first, so that it covers every user that an interrupted Job has bound.
[ "$listed" = "$managed" ] || write_entry users "$listed"

while [ $# -gt 0 ]; do
    apply "$1" "$2"
    shift 2
done
