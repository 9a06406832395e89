#!/usr/bin/env bash
# Copies the programs of Kvorum's image, together with its glibc. They then also run on Alpine, or on an older glibc.
# Usage: relocate.sh FROM TO
set -euo pipefail
from=$1 to=$2
mkdir -p "$to"/{bin,lib}
cp -r "$from/lib/kvorum" "$to/lib/"
cp -r "$from/share/doc/kvorum" "$to/doc"
cp /usr/share/doc/libc6/copyright "$to/doc/licenses/glibc"
cp /usr/share/common-licenses/LGPL-2.1 "$to/doc/licenses/"
for program in kvorumd kvorumctl; do
    cp "$from/bin/$program" "$to/bin/"
    ldd "$to/bin/$program" | grep -oE '/\S+' | grep -v "^$to/" | xargs cp -L -t "$to/lib/kvorum"
    loader=$(patchelf --print-interpreter "$to/bin/$program")
    patchelf --set-interpreter "$to/lib/kvorum/${loader##*/}" "$to/bin/$program"
done
