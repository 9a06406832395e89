#!/usr/bin/env bash
# Checks that systemd accepts every directive of the units, and that the daemon is tightly
# sandboxed.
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
# systemd-analyze reports programs that are not installed, so substitute one that exists.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp deploy/systemd/*.{service,timer} "$work"
sed -i 's|^ExecStart=[^ ]*|ExecStart=/bin/true|' "$work"/*.service
complaints=$(systemd-analyze verify --man=no "$work"/* 2>&1)
if [[ -n $complaints ]]; then
    echo "$complaints"
    exit 1
fi
# The exposure score ranges from 0 to 100. A service without sandboxing scores 96.
systemd-analyze security --offline=true --threshold=15 "$work/kvorum.service" | tail -n 1
