#!/usr/bin/env bash
# CMake's compiler launcher. Runs a compile command through ccache, so that all checkouts share its result.
# Usage: cached-compile.sh SOURCE_DIR COMPILER [ARGUMENT ...]
#
# -Werror is applied here, because the flag would give strict builds their own cache entries. This works on a
# cache hit too, because ccache replays the compiler's warnings.
export CCACHE_BASEDIR=$1 CCACHE_NOHASHDIR=1 CCACHE_SLOPPINESS=locale CCACHE_IGNOREOPTIONS='--param=ggc-*'
# The compiler is faster with huge pages.
export GLIBC_TUNABLES=${GLIBC_TUNABLES:-glibc.malloc.hugetlb=1}
shift

# A precompiled header contains the checkout's path, so it is never cached. ccache identifies it by the checksum of
# its preprocessed text instead, which all checkouts share.
if [[ " $* " == *" -emit-pch "* ]]; then
    set -eo pipefail
    "$@"
    output=${*: -3:1} # the command ends with: -o OUTPUT -c SOURCE
    command=("${@:1:$#-4}")
    "${command[@]/#-emit-pch/-E}" -E -P -dD "${@: -1}" | sha256sum >"$output.sum"
    exit
elif [[ " $* " == *" -include-pch "* ]]; then
    export CCACHE_PCH_EXTSUM=1 CCACHE_SLOPPINESS=locale,pch_defines,time_macros,include_file_mtime,include_file_ctime
fi

arguments=()
for argument; do
    # ccache does not make a path relative if it follows `-Xclang -include`.
    [[ $argument != */cmake_pch.hxx ]] || argument=$(realpath --relative-to=. "$argument")
    [[ $argument == -Werror ]] || arguments+=("$argument")
done
((${#arguments[@]} < $#)) || exec ccache "${arguments[@]}"

diagnostics=$(ccache "${arguments[@]}" 2>&1)
status=$?
[[ -z $diagnostics ]] || printf '%s\n' "$diagnostics" >&2
if ((status == 0)) && [[ $diagnostics == *warning:* || $diagnostics == *'[-W'* ]]; then
    # The compiler itself reports the error, and removes the object file.
    exec "$@"
fi
exit "$status"
