#!/usr/bin/env bash
# Cross-compiles kvorumd and the storage tests into build/arm64/bin, without optimization.
# Debian's arm64 libraries are unpacked into build/arm64-sysroot, so they replace no package of this machine.
set -euo pipefail
cd "$(dirname "$0")/../.."
sysroot=$PWD/build/arm64-sysroot

create_sysroot() {
    local work=$sysroot.partial packages package link
    rm -rf "$work"
    mkdir -p "$work"/{lists/partial,archives/partial,root/usr/lib}
    ln -s usr/lib "$work/root/lib"
    local apt=(apt-get -qq -o APT::Architecture=arm64 -o APT::Architectures=arm64
        -o Dir::State="$work" -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o Debug::NoLocking=1)
    mapfile -t packages < <(sed -n '/^build=($/,/^)$/p' deploy/install-deps.sh | grep -oE '\S+-dev' | grep -v dpkg)
    "${apt[@]}" update
    "${apt[@]}" install --download-only --no-install-recommends "${packages[@]}" "libstdc++-$(g++ -dumpversion)-dev"
    for package in "$work"/archives/*.deb; do
        dpkg-deb --fsys-tarfile "$package" | tar -x --keep-directory-symlink -C "$work/root"
    done
    find "$work/root" -lname '/*' | while read -r link; do
        ln -sfn "$sysroot$(readlink "$link")" "$link"
    done
    sed -i "s|\"/usr|\"$sysroot/usr|g" "$work"/root/usr/lib/*/cmake/*/*.cmake
    # gRPC's CMake package looks for the code generators in the sysroot, but they must run on this machine.
    ln -sf /usr/bin/grpc_*_plugin "$work/root/usr/bin"
    mv "$work/root" "$sysroot"
    rm -rf "$work"
}

deploy/install-deps.sh --arm64
[[ -d $sysroot ]] || create_sysroot
cmake --preset quick -B build/arm64 --toolchain "$PWD/tests/arm64/toolchain.cmake" >/dev/null
cmake --build build/arm64 --target kvorumd storage_test
