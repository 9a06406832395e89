#!/usr/bin/env bash
# Creates build/python, the virtual environment of the tests and linters, unless it is up to date.
set -euo pipefail
cd "$(dirname "$0")/../.."

environment=build/python
wanted=$(cat .python-version tests/requirements.txt)
[[ ! -e $environment/installed || $(<"$environment/installed") != "$wanted" ]] || exit 0

rm -rf "$environment"
python=$(type -P "python$(<.python-version)") || {
    echo "The tests need Python $(<.python-version), which is not on the PATH." >&2
    exit 1
}
"$python" -m venv "$environment"
"$environment/bin/python" -m pip install --quiet --requirement tests/requirements.txt
echo "$wanted" >"$environment/installed"
