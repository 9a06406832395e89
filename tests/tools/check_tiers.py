#!/usr/bin/env python3
"""Checks that every test belongs to a tier, and that no test of an earlier release has left the tier `all`.

Usage: check_tiers.py BUILD_DIR    all test programs must be built, because some list their own cases
"""
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Iterator

from tiers import TABLE, read_patterns, regex_of, to_regex

ROOT = Path(__file__).resolve().parents[2]


def list_tests(build: Path, *options: str) -> set[str]:
    # ctest writes its log into the directory that it runs in, where the calling ctest has its own.
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "CTestTestfile.cmake").write_text(f'subdirs("{build}")', encoding="utf-8")
        listing = subprocess.check_output(["ctest", "--test-dir", folder, "--show-only", "--fixture-exclude-any", ".",
                                           *options], text=True)
    return set(re.findall(r"^ *Test +#\d+: (\S+)", listing, re.MULTILINE))


def problems(build: Path) -> Iterator[str]:
    # tests/nightly.sh selects the slow tests by their label, and .ci/run does so for the linters.
    existing, unlabeled = list_tests(build), list_tests(build, "--label-exclude", "slow|lint")
    in_all = list_tests(build, "--label-exclude", "slow|lint", "--tests-regex", regex_of("all"))
    for name in sorted(unlabeled - in_all):
        yield f"{name} belongs to no tier; add it to {TABLE.name}"
    for _, glob in read_patterns():
        if not any(re.match(to_regex(glob), name) for name in unlabeled):
            yield f"the pattern {glob} of {TABLE.name} matches no test"
    for listing in ROOT.glob("tests/released/*/checks.txt"):
        released = set(listing.read_text(encoding="utf-8").split())
        for name in sorted((released & existing) - in_all):
            yield f"{name} ran in the CI of {listing.parent.name}, so it must stay in the tier `all`"


if __name__ == "__main__":
    sys.exit("\n".join(problems(Path(sys.argv[1]).resolve())) or None)
