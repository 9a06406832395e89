#!/usr/bin/env bash
# The systemd units: whether systemd knows each directive, and how little the daemon may do.
set -euo pipefail
cd "$(dirname "$0")/../.."

# Removing the package must disable every unit that has an [Install] section.
mapfile -t units < <(grep -lx '\[Install\]' deploy/systemd/*)
for unit in "${units[@]##*/}"; do
    if ! grep 'systemctl disable --now ' deploy/debian/prerm | grep -qwF "$unit"; then
        echo "deploy/debian/prerm does not disable $unit"
        exit 1
    fi
done

if ! command -v systemd-analyze >/dev/null; then
    echo "skipped: systemd-analyze is not installed"
    exit 77
fi
# It complains of programs that are not installed: here there is another one in their place.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp deploy/systemd/*.{service,timer} "$work"
sed -i 's|^ExecStart=[^ ]*|ExecStart=/bin/true|' "$work"/*.service
complaints=$(systemd-analyze verify --man=no "$work"/* 2>&1)
if [[ -n $complaints ]]; then
    echo "$complaints"
    exit 1
fi
# From 0 to 10, in tenths; a service without any of this has 96.
systemd-analyze security --offline=true --threshold=15 "$work/kvorum.service" | tail -n 1
