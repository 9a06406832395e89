#!/usr/bin/env bash
# Checks that deploy/release.sh builds a release only from a clean checkout of its tag, and tags the Go module.
set -euo pipefail
source=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export GIT_CONFIG_GLOBAL=/dev/null GIT_{AUTHOR,COMMITTER}_{NAME,EMAIL}=test@localhost

mkdir "$work/deploy"
cp "$source/CMakeLists.txt" "$work"
cp "$source/deploy/release.sh" "$work/deploy"
cd "$work"
version=$(sed -n 's/^project(kvorum VERSION \([0-9.]*\) .*/\1/p' CMakeLists.txt)

# refuses TEXT: checks that the script fails with an error containing TEXT and creates nothing.
refuses() {
    local output
    if output=$(deploy/release.sh --without-image 2>&1) || [[ $output != *"$1"* || -e build ]]; then
        echo "\"$1\" was expected, not: $output"
        exit 1
    fi
}

git init -q
git add .
git commit -qm first
refuses "there is no annotated tag v$version"
git tag "v$version"
refuses "there is no annotated tag v$version"
git tag -fam 'What is new' "v$version" >/dev/null
echo >other
refuses "files differ from v$version"
git add other
git commit -qm second
refuses "not a checkout of v$version"
git switch -q --detach "v$version"
refuses conda.sh # the checks pass, but this checkout has nothing to build
[[ -z $(git tag --list 'client/*') ]] # a failed release tags nothing

# Replace the builds with scripts that create empty files.
mkdir -p docs/operations
echo '# Upgrade' >docs/operations/upgrade.md
cat >deploy/archive.sh <<'END'
#!/bin/sh
mkdir -p "$1" && for type in deb tar.gz whl jar pom; do touch "$1/kvorum.$type"; done && echo "$1/kvorum.tar.gz"
END
echo '#!/bin/sh' | tee deploy/conda.sh deploy/libraries.sh >deploy/packages.sh
chmod +x deploy/*.sh
git add .
git commit -qm third
git tag -fam 'What is new' "v$version" >/dev/null
go_tag=client/go/v$version
git tag "$go_tag" HEAD^
refuses "$go_tag is not at the commit of v$version"
git tag -d "$go_tag" >/dev/null
for _ in creates-the-tag keeps-it; do
    deploy/release.sh --without-image >/dev/null
    [[ $(git rev-parse "$go_tag") == "$(git rev-parse HEAD)" ]]
    rm -r build
done
