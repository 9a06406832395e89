#!/usr/bin/env bash
# Gives a disposable Debian container the compilers and interpreters that Kvorum requires, mostly from conda-forge.
# Needs root and micromamba. Only the programs below enter the PATH, so that builds still find Debian's libraries.
set -euo pipefail

prefix=/opt/kvorum-toolchains
micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge \
    gxx=16 cmake=4.4 python=3.15 go-nocgo openjdk=25 nodejs=26

for program in cmake ctest cpack python3 python3.15 java javac jar keytool jcmd node npm npx; do
    ln -sf "$prefix/bin/$program" /usr/local/bin
done

# Not every mirror of conda-forge has these releases of Go and Maven, so they come from their own registries.
go_root=$(GOTOOLCHAIN=go1.27.3 GOMODCACHE=$prefix/go-modules "$prefix/bin/go" env GOROOT)
ln -sf "$go_root"/bin/{go,gofmt} /usr/local/bin
"$(dirname "$0")/../deploy/install-maven.sh"

for compiler in cc gcc c++ g++; do
    printf '#!/bin/sh\nexec %s --sysroot=/ "$@"\n' "$prefix/bin/$compiler" >"/usr/local/bin/$compiler"
    chmod +x "/usr/local/bin/$compiler"
done
# The programs need this compiler's runtime libraries, which are newer than Debian's.
cp -P "$prefix"/lib/lib{stdc++,gcc_s,asan,tsan,ubsan}.so.* /usr/local/lib
ldconfig
