#!/usr/bin/env bash
# Checks the contents of a build directory's Debian packages, and runs lintian on them.
# Usage: packages_test.sh BUILD_DIR
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
fail() {
    echo "$*" >&2
    exit 1
}

# xz would take most of the time.
cpack -D CPACK_DEBIAN_COMPRESSION_TYPE=gzip --config "$1/CPackConfig.cmake" -B "$work" >"$work/log" 2>&1 || fail "$(<"$work/log")"
files() { dpkg -c "$work/$1"_*.deb | awk '$1 !~ /^d/ { print substr($6, 2) }'; }
has() {
    local file
    for file in "${@:2}"; do
        grep -qx -- "$file" <<<"$(files "$1")" || fail "$1 lacks $file; it has"$'\n'"$(files "$1")"
    done
}

has kvorum /usr/bin/kvorumd /usr/lib/systemd/system/kvorum.service /usr/lib/sysusers.d/kvorum.conf \
    /etc/kvorum/kvorumd.toml /usr/share/doc/kvorum/kvorumd.toml /usr/lib/systemd/system/kvorum-backup.timer \
    /usr/share/doc/kvorum/docs/operations/troubleshooting.md \
    /usr/lib/kvorum/backup.sh /usr/share/kvorum/prometheus/kvorum.rules.yaml /usr/share/kvorum/grafana/kvorum.json
has kvorum-client /usr/bin/kvorumctl /usr/share/bash-completion/completions/kvorumctl \
    /usr/share/zsh/vendor-completions/_kvorumctl /usr/share/fish/vendor_completions.d/kvorumctl.fish \
    /usr/lib/systemd/system/kvorum-witness@.service
has kvorum-dev /usr/include/kvorum-client/client/controller_client.h /usr/lib/cmake/Kvorum/KvorumConfig.cmake \
    /usr/share/kvorum/protos/kvorum/v1/stream.proto
twice=$(for package in kvorum kvorum-client kvorum-dev; do files "$package"; done | sort | uniq -d)
[[ -z $twice ]] || fail "in two packages, which dpkg refuses to install together: $twice"
[[ $(dpkg-deb -I "$work"/kvorum_*.deb conffiles) == /etc/kvorum/kvorumd.toml ]] || fail "no conffile"

for package in "$work"/*.deb; do dpkg-deb --extract "$package" "$work/root"; done
for program in "$work"/root/usr/bin/*; do
    [[ $(ldd "$program") == *"libstdc++.so.6 => $work/root/"* ]] || fail "$program needs the system's libstdc++"
done

"$work/root/usr/bin/kvorumd" config --config "$(dirname "$0")/../../deploy/debian/kvorumd.toml" >/dev/null

if ! command -v lintian >/dev/null; then
    echo "skipped: lintian is not installed; all else is well"
    exit 77
fi
# When run as root, lintian switches to another user, who must be able to read the packages.
chmod 755 "$work"
lintian --fail-on error,warning --tag-display-limit 0 "$work"/*.deb
