#!/usr/bin/env bash
# Runs apt-get, and waits up to ten minutes while another process holds one of its locks, as on a freshly booted machine.
# It retries because apt's option DPkg::Lock::Timeout does not cover the locks of the package lists and the downloads.
# Usage: deploy/apt.sh ARGUMENT ...
set -uo pipefail

exec 3>&1
announced=
while true; do
    errors=$(LC_ALL=C.UTF-8 LANGUAGE='' apt-get "$@" 2>&1 >&3)
    status=$?
    if ((status == 0 || SECONDS >= 600)) || ! holder=$(grep -m1 'Could not get lock' <<<"$errors"); then
        [[ -z $errors ]] || echo "$errors" >&2
        exit "$status"
    fi
    [[ $holder == "$announced" ]] || echo "Waiting up to ten minutes for apt: ${holder#E: }" >&2
    announced=$holder
    sleep 2
done
