#!/usr/bin/env python3
"""Prints the build targets that a selection of tests needs, or nothing if it matches no test.

Usage: needed_targets.py BUILD_DIR [CTEST_OPTION ...]    BUILD_DIR must be configured
"""
import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Iterator

from run_ctest import option_value


def listed_targets(build: Path, options: list[str]) -> Iterator[str]:
    listing = subprocess.check_output(["ctest", "--test-dir", str(build), *options, "--show-only=json-v1"])
    for test in json.loads(listing)["tests"]:
        properties = {each["name"]: each["value"] for each in test["properties"]}
        yield str(Path(properties["WORKING_DIRECTORY"]).relative_to(build) / "all")
        # CMake does not know which programs a script runs. Such tests are given the build or program directory.
        words = [*test.get("command", []), *properties.get("ENVIRONMENT", [])]
        if any(word.endswith((str(build), str(build / "bin"))) for word in words):
            yield from ("server/all", "client/all")


def unlisted_targets(build: Path, pattern: str) -> Iterator[str]:
    """Searches the sources of programs with a test for each case, because ctest lists those only after the build."""
    cache = (build / "CMakeCache.txt").read_text(encoding="utf-8")
    root = Path(re.findall("^CMAKE_HOME_DIRECTORY:INTERNAL=(.*)", cache, re.MULTILINE)[0])
    for lists in root.glob("tests/*/CMakeLists.txt"):
        if "PER_CASE" in lists.read_text(encoding="utf-8"):
            text = "".join(source.read_text(encoding="utf-8") for source in lists.parent.glob("*_test.cc"))
            cases = re.findall(r"^TEST\w*\(\s*(\w+),\s*(\w+)", text, re.MULTILINE)
            if any(re.search(pattern, ".".join(case)) for case in cases):
                yield f"{lists.parent.relative_to(root)}/all"


def main(build: Path, options: list[str]) -> None:
    targets = set(listed_targets(build, options))
    if pattern := option_value(options, "-R") or option_value(options, "--tests-regex"):
        targets.update(unlisted_targets(build, pattern))
    print(*sorted(targets))


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), sys.argv[2:])
