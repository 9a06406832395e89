#!/usr/bin/env bash
# Builds the relocatable archive, which runs on any Linux of this architecture with glibc 2.34 or later, and prints its path.
#   deploy/archive.sh [DIR [BIN_DIR]]     into DIR; default: build/archive
# Without BIN_DIR, it builds the programs in build/conda, using deploy/conda.sh.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
if (($# > 2)) || [[ ${1-} == -* ]]; then
    sed -n '2,4s/^# \{0,1\}//p' "$0" >&2
    exit 2
fi
out=$(realpath -m "${1:-$root/build/archive}")
programs=$(realpath -m "${2:-$root/build/conda/bin}")
cd "$root"
umask 022

in_environment=()
if (($# < 2)); then
    in_environment=(deploy/conda.sh)
    deploy/conda.sh cmake --preset release -B build/conda >/dev/null
    deploy/conda.sh cmake --build build/conda --target kvorumd kvorumctl demo_broker >&2
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
"${in_environment[@]}" deploy/bundle.py "$programs" "$work/bundle"
if ! grep -q '^libgrpc ' "$work/bundle/licenses/README"; then
    echo "archive: the programs in $programs were not built with deploy/environment.yml. Omit BIN_DIR to build them." >&2
    exit 1
fi
version=$("$work/bundle/bin/kvorumd" --version | awk '{ print $2; exit }')
name=kvorum-$version-linux-$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')
tree=$work/$name
mv "$work/bundle" "$tree"

install -t "$tree/bin" deploy/{backup,restore-drill}.sh
install -m 644 -t "$tree" LICENSE CHANGELOG.md SECURITY.md deploy/kvorumd.toml
cp -r docs deploy/{helm,example-brokers,prometheus,grafana,systemd} "$tree"
sed -i -E 's#=/usr/(bin|lib/kvorum)/#=/opt/kvorum/bin/#; s#/usr/share/doc/kvorum/#/opt/kvorum/#' "$tree"/systemd/*.service

mkdir -p "$out"
tar -C "$work" --owner=0 --group=0 --mode=go-w,a+rX --sort=name -czf "$out/$name.tar.gz" "$name"
echo "$out/$name.tar.gz"
