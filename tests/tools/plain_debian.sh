#!/usr/bin/env bash
# Runs the README's two commands as a newcomer would: a fresh clone of HEAD in a container of plain
# Debian, which has only the required toolchains. Says how long each took.
#   tests/tools/plain_debian.sh              both commands, and the README's other blocks
#   tests/tools/plain_debian.sh quickstart   the first command only
# Needs micromamba, podman or docker, and the image debian:bookworm-slim or a registry that has it.
# DEBIAN_RELEASE=trixie selects Debian 13.
set -euo pipefail
cd "$(dirname "$0")/../.."

commands=('deploy/quickstart.sh --kafka --once')
case "${1:-}" in
    "") commands+=('tests/manual/readme_test.py' 'tests/run.sh') ;;
    quickstart) ;;
    *)
        echo "usage: $0 [quickstart]" >&2
        exit 2
        ;;
esac
engine=$(command -v podman || command -v docker) || {
    echo "neither podman nor docker is installed" >&2
    exit 1
}
micromamba=$(command -v micromamba) || {
    echo "micromamba is not installed" >&2
    exit 1
}
clone=$(mktemp -d)
trap 'rm -rf "$clone"' EXIT
git clone --quiet --no-hardlinks . "$clone"

# One container for both commands, as on a newcomer's machine. The host's network, so that apt reaches
# what the host reaches; tests that mount file systems of their own need the privileges.
"$engine" run --rm --interactive --privileged --network=host --volume "$clone:/kvorum" \
    --volume "$micromamba:/opt/micromamba/micromamba:ro" \
    "docker.io/library/debian:${DEBIAN_RELEASE:-bookworm}-slim" bash -s -- "${commands[@]}" <<'SCRIPT'
set -e
cd /kvorum
apt-get update -qq && apt-get install -y -qq --no-install-recommends ca-certificates >/dev/null
PATH=$PATH:/opt/micromamba .ci/toolchains.sh </dev/null
for command in "$@"; do
    start=$SECONDS
    $command </dev/null
    echo "plain_debian: \"$command\" took $((SECONDS - start)) s"
done
SCRIPT
