#!/usr/bin/env bash
# Checks that an external project can use the client through FetchContent and add_subdirectory. Its
# copy of the repository has no server, and CMake may not find the server's dependencies.
# Usage: subproject_test.sh [--whole]
# Compiles the stranger's file and one of the client's; --whole builds and runs the program (minutes).
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

mkdir kvorum app
cp -r "$root"/{CMakeLists.txt,client,protos} kvorum
export GIT_CONFIG_GLOBAL=/dev/null
git -C kvorum init -q -b main
git -C kvorum add .
git -C kvorum -c user.name=test -c user.email=test@localhost commit -q -m client

cp "$root"/tests/unit/client/consumer/main.cc app/main.cc
cat >app/CMakeLists.txt <<EOF
cmake_minimum_required(VERSION 4.4)
project(app CXX)
foreach(package RocksDB spdlog CLI11 prometheus-cpp tomlplusplus GTest benchmark Java)
  set(CMAKE_DISABLE_FIND_PACKAGE_\${package} ON)
endforeach()
if(WAY STREQUAL "fetched")
  include(FetchContent)
  FetchContent_Declare(Kvorum GIT_REPOSITORY "file://$work/kvorum" GIT_TAG main)
  FetchContent_MakeAvailable(Kvorum)
else()
  add_subdirectory("$work/kvorum" kvorum)
endif()
add_executable(app main.cc)
target_link_libraries(app PRIVATE Kvorum::client)
EOF

for way in added fetched; do
    cmake -G Ninja -S app -B $way -DWAY=$way -DCMAKE_CXX_SCAN_FOR_MODULES=OFF >/dev/null
    ninja -C $way -t commands >steps
    if grep -m1 -E -e '-Werror|-fuse-ld|jemalloc|xxhash|client/(cli|examples|java)/' steps; then
        echo "$way: the stranger's build has more of ours than the client" >&2
        exit 1
    fi
    cmake --install $way --prefix installed >/dev/null
    if [[ -e installed ]]; then
        echo "$way: the stranger's project installs our files" >&2
        exit 1
    fi
done

if [[ ${1-} == --whole ]]; then
    cmake --build fetched
    fetched/app
else
    # Run the compile commands directly, because Ninja would first compile all generated messages.
    cd fetched
    client=_deps/kvorum-build/client/cpp/CMakeFiles/kvorum_client.dir/src
    mkdir -p CMakeFiles/app.dir $client
    grep -E '/protoc[-.0-9]* |/(main|status)\.cc$' ../steps | xargs -d '\n' -n 1 sh -c
    ls CMakeFiles/app.dir/main.cc.o $client/status.cc.o
fi
