#!/usr/bin/env bash
# Installs the Debian packages or the archive in a container that boots systemd. The controller's unit must start,
# and the timer must save a backup that contains the test's writes.
# Usage: backup_timer_test.sh PACKAGES_DIR     as deploy/packages.sh fills it
#        backup_timer_test.sh ARCHIVE          installed with the commands in docs/operations/install.md
set -euo pipefail
packages=${1:?usage: backup_timer_test.sh PACKAGES_DIR | ARCHIVE}
if ((EUID != 0)) || ! command -v podman >/dev/null; then
    echo "skipped: it needs root and podman"
    exit 77
fi
name=kvorum-systemd-$$
work=$(mktemp -d)
trap 'rm -rf "$work"; podman rm --force --ignore --time 0 "$name" >/dev/null' EXIT
inside() { podman exec "$name" "$@"; }
fail() {
    inside journalctl --no-pager -n 20 -u "kvorum*"
    echo "$*" >&2
    exit 1
}
await() { inside timeout 120 sh -c "until $1; do sleep 0.5; done" >/dev/null 2>&1 || fail "waited in vain for: $1"; }

packages=$(realpath "$packages")
cd "$(dirname "$0")/../.."
if [[ -d $packages ]]; then
    cp "$packages"/kvorum{,-client}_*.deb "$work"
    release=bookworm needed='/packages/*.deb' scripts=/usr/lib/kvorum
else
    cp "$packages" deploy/debian/kvorumd.toml "$work"
    sed -n '/^## Archive/,/^)/p' docs/operations/install.md |
        sed -n "s/RELEASE=.*/RELEASE=$(basename "$packages" .tar.gz)/; s/sudo //; /^(/,\$p" >"$work/install.sh"
    release=trixie needed='' scripts=/opt/kvorum/bin
fi
cat >"$work/Dockerfile" <<END
FROM docker.io/library/debian:$release-slim
RUN apt-get update -qq && apt-get install -y -qq --no-install-recommends systemd >/dev/null
COPY . /packages/
RUN apt-get install -y -qq --no-install-recommends $needed >/dev/null
CMD ["/lib/systemd/systemd"]
END
read -ra flags <<<"${KVORUM_BUILD_FLAGS-}"
podman build --quiet "${flags[@]}" --tag kvorum-systemd-test "$work"
# systemd needs SYS_ADMIN for the mounts that confine the units, and SYS_PTRACE to set PrivateUsers up
# under ProtectProc.
podman run --detach --name "$name" --systemd always --network none --cap-add SYS_ADMIN,SYS_PTRACE kvorum-systemd-test
await "systemctl is-active multi-user.target"
[[ -d $packages ]] || inside sh -ec 'cd /packages; bash install.sh; cp kvorumd.toml /etc/kvorum'

inside systemctl start kvorum || fail "the controller does not start"
inside kvorumctl --timeout 1m cluster init
inside kvorumctl --timeout 1m entry put greeting hello

# Backdate the timer's last run by a day, so that it fires at once. Only its random delay is
# removed.
inside sh -ec 'mkdir -p /var/lib/systemd/timers /etc/systemd/system/kvorum-backup.timer.d
    touch -d yesterday /var/lib/systemd/timers/stamp-kvorum-backup.timer
    printf "[Timer]\nRandomizedDelaySec=0\n" >/etc/systemd/system/kvorum-backup.timer.d/now.conf'
inside systemctl enable --now kvorum-backup.timer
await "journalctl -u kvorum-backup | grep -E 'Finished|Failed to start'"
! inside systemctl is-failed --quiet kvorum-backup || fail "the backup failed"

backup=$(inside find /var/lib/kvorum-backup -name '*.backup' -print -quit)
inside grep -q greeting "$backup" || fail "the backup lacks the entry"
[[ $(inside stat -c '%U %a' "$backup") == "kvorum 600" ]] || fail "others may read the backup"
inside "$scripts/restore-drill.sh" "$backup"
next=$(inside systemctl show --value --property NextElapseUSecRealtime kvorum-backup.timer)
echo "the next backup: $next"
[[ $next == *:00:00* ]] || fail "the timer is not set for a full hour"
(($(date -d "$next" +%s) <= EPOCHSECONDS + 3600)) || fail "that is more than an hour from now"

[[ -d $packages ]] || exit 0
inside dpkg --remove kvorum
! inside systemctl is-active --quiet kvorum-backup.timer || fail "the timer still runs after the package was removed"
inside test ! -L /etc/systemd/system/timers.target.wants/kvorum-backup.timer || fail "the timer is still enabled"
inside test -s "$backup" || fail "removing the package deleted the backup"
