#!/usr/bin/env bash
# Pushes the images that release.sh has saved in DIR, and the Helm chart, to a registry. Log in with skopeo and helm first.
#   deploy/publish.sh DIR REGISTRY/NAME
# This creates the images REGISTRY/NAME:VERSION and REGISTRY/NAME/kafka:VERSION, and the chart
# oci://REGISTRY/NAME/charts/kvorum, whose default image is the first of them.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)

fail() {
    echo "publish: $*" >&2
    exit 1
}

if (($# != 2)) || [[ $1 == -* ]]; then
    sed -n '2,5s/^# \{0,1\}//p' "$0" >&2
    exit 2
fi
name=${2,,} # registries refuse the capital letters that a repository's name can have
[[ $name =~ ^[a-z0-9.-]+([.][a-z0-9]+|:[0-9]+)(/[a-z0-9._-]+)+$ ]] ||
    fail "$2 is not a name in a registry. Give the host and a path without a tag, such as registry.example.com/team/kvorum."
for tool in skopeo helm; do
    command -v $tool >/dev/null || fail "$tool is not installed."
done
version=$(sed -n 's/^version: //p' "$here/helm/kvorum/Chart.yaml")
image=$1/kvorum-$version-image.tar.gz
kafka_image=$1/kvorum-kafka-$version-image.tar.gz
for file in "$image" "$kafka_image"; do
    [[ -f $file ]] || fail "$file does not exist. Run deploy/release.sh at the same tag, without --without-image."
done

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -r "$here/helm/kvorum" "$work"
sed -i -e "s|^  registry: \"\"|  registry: \"${name%%/*}\"|" -e "s|^  repository: kvorum\$|  repository: ${name#*/}|" \
    "$work/kvorum/values.yaml"
helm package "$work/kvorum" --destination "$work"

# The files are our own, so no signature policy applies. The chart goes last, so that it never names a missing image.
skopeo --insecure-policy copy "docker-archive:$image" "docker://$name:$version"
skopeo --insecure-policy copy "docker-archive:$kafka_image" "docker://$name/kafka:$version"
helm push "$work/kvorum-$version.tgz" "oci://$name/charts"
