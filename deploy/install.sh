#!/usr/bin/env bash
# Builds and installs the controller and kvorumctl as Debian packages, without starting anything.
# See /etc/kvorum/kvorumd.toml for the next steps. To uninstall: `apt remove kvorum kvorum-client`.
set -euo pipefail
cd "$(dirname "$0")/.."

sudo=()
((EUID == 0)) || sudo=(sudo)
deploy/packages.sh build/packages
"${sudo[@]}" deploy/apt.sh install -y --reinstall ./build/packages/kvorum_*.deb ./build/packages/kvorum-client_*.deb
kvorumd --version
sed -n 's/^# \{0,1\}//p' /etc/kvorum/kvorumd.toml
