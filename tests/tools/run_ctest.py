#!/usr/bin/env python3
"""Runs ctest, retries the tests in flaky_tests.txt once, and lists every retry, skip and failure.

Usage: run_ctest.py [CTEST_OPTION ...]
The exit code is ctest's. If the environment variable CI is true, a skip that expected_skips.txt does not list
counts as a failed test. This includes skips inside a test program that passes.
"""
import os
import re
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

HERE = Path(__file__).resolve().parent
TESTS_FAILED = 8  # ctest's exit code
FAILURE_LINES = 12
# ctest keeps only the first kilobyte of a passed test's output by default.
FULL_OUTPUT = ["--test-output-size-passed", str(1 << 30), "--test-output-size-failed", str(1 << 30)]
# How each kind of test program reports a skip. The groups are joined to describe it.
SKIP_MARKERS = [re.compile(pattern, re.MULTILINE) for pattern in (
    r"^\.*skipped: (.+)",  # scripts, possibly after unittest's progress dots
    r"(?:: Skipped\n(?!\[  SKIPPED)(.*)\n(?s:.*?))?^\[  SKIPPED \] (.+) \(\d+ ms\)$",  # GoogleTest
    r"^ *(YOU HAVE \d+ DISABLED TESTS?)",
    r"^\[=+\] (0 tests from 0 test suites ran)",
    r"^(OK \(skipped=.*|Ran 0 tests)",  # unittest
    r"(Tests run: .*, Skipped: [1-9]\d*)$",  # Maven Surefire
    r"^[#\u2139] (skipped [1-9]\d*)$",  # node:test
    r"^ *--- SKIP: (\S+)",  # Go, with -test.v
    r"^testing: warning: (no tests to run)",
)]


@dataclass(frozen=True)
class Result:
    failed: bool
    skips: list[str]
    output: str


def read_list(name: str, columns: int) -> list[list[str]]:
    """Returns the rows of a list beside this script. Exits if a row lacks a column, such as its reason."""
    rows = []
    for number, line in enumerate((HERE / name).read_text(encoding="utf-8").splitlines(), 1):
        if line.strip() and not line.startswith("#"):
            rows.append([cell.strip() for cell in line.split("|")])
            if len(rows[-1]) != columns or not all(rows[-1]):
                sys.exit(f"{HERE / name}:{number}: expected {columns} columns separated by '|'")
    return rows


def find_skips(output: str) -> list[str]:
    """Returns a description of each skip that a test program's output reports."""
    return [" in ".join(filter(None, match.groups())) for marker in SKIP_MARKERS for match in marker.finditer(output)]


def parse_result(case: ElementTree.Element) -> Result:
    output = case.findtext("system-out", "")
    skips = find_skips(output)
    # The report also calls a test skipped if its program is missing or its fixture failed.
    cause = case.find("skipped")
    if case.get("status") == "disabled" or (cause is not None and cause.get("message", "").startswith("SKIP_")):
        return Result(False, skips or [output.strip().rpartition("\n")[2] or "no reason given"], output)
    return Result(case.get("status") != "run", skips, output)


def run_ctest(arguments: list[str], report: Path) -> tuple[int, dict[str, Result]]:
    """Returns ctest's exit code and the result of each test. Options such as --show-only produce no results."""
    code = subprocess.call(["ctest", *arguments, *FULL_OUTPUT, "--output-junit", str(report)])
    cases = ElementTree.parse(report).findall("testcase") if report.exists() else []
    return code if code >= 0 else 128 - code, {case.attrib["name"]: parse_result(case) for case in cases}


def option_value(arguments: list[str], option: str) -> str:
    """Returns the last value of a ctest option, or an empty string."""
    words = [word for argument in arguments for word in argument.split("=", 1)]
    return next((value for name, value in reversed(list(zip(words, words[1:]))) if name == option), "")


def copy_requested_report(arguments: list[str], report: Path) -> None:
    """Serves the caller's own --output-junit, which ctest resolves against the build directory."""
    if (target := option_value(arguments, "--output-junit")) and report.exists():
        preset = option_value(arguments, "--preset")
        path = Path(option_value(arguments, "--test-dir") or (f"build/{preset}" if preset else "."), target)
        path.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(report, path)


def run_with_retry(arguments: list[str], flaky: dict[str, str], scratch: Path) -> tuple[int, dict[str, Result]]:
    code, results = run_ctest(arguments, scratch / "first.xml")
    copy_requested_report(arguments, scratch / "first.xml")
    failed = [name for name, result in results.items() if result.failed]
    # A retry cannot make the run pass if another test failed, or if ctest may have stopped early.
    stops_early = any(argument.startswith("--stop-") for argument in arguments)
    if code != TESTS_FAILED or not failed or not set(failed) <= set(flaky) or stops_early:
        return code, results
    code, retried = run_ctest([*arguments, "--rerun-failed"], scratch / "retry.xml")
    for name in failed:
        passed = name in retried and not retried[name].failed
        print(f"RETRIED {name}, which then {'passed' if passed else 'failed again'}: {flaky[name]}")
        code = code if passed else code or TESTS_FAILED
    return code, results | retried


def report_skips(skips: dict[str, list[str]], expected: list[list[str]]) -> int:
    """Prints the skips of each test, and returns the number of unexpected ones."""
    unexpected = 0
    for name, descriptions in skips.items():
        for skip in descriptions:
            is_expected = any(test == name and text in skip for test, text, _ in expected)
            print(f"SKIPPED{' (expected)' if is_expected else ''} {name}: {skip}")
            unexpected += not is_expected
    return unexpected


def report_failures(results: dict[str, Result]) -> None:
    """Repeats the last lines of each failed test, which a long or truncated log would hide."""
    for name, result in results.items():
        if result.failed:
            print(f"The output of {name} ends with:", *result.output.splitlines()[-FAILURE_LINES:], sep="\n  ")


def use_python_environment() -> None:
    """Lets child processes find the interpreter and programs that python_environment.sh has installed."""
    os.environ["PATH"] = f"{HERE.parents[1] / 'build/python/bin'}:{os.environ['PATH']}"


def main(arguments: list[str]) -> int:
    flaky = {name: reason for name, reason in read_list("flaky_tests.txt", 2)}
    expected = read_list("expected_skips.txt", 3)
    # An unbuffered print() writes each argument separately, so another thread's log can split a line that a test reads.
    os.environ.pop("PYTHONUNBUFFERED", None)
    use_python_environment()
    with tempfile.TemporaryDirectory(prefix="kvorum-ctest-") as scratch:
        code, results = run_with_retry(arguments, flaky, Path(scratch))
    unexpected_skips = report_skips({name: result.skips for name, result in results.items()}, expected)
    report_failures(results)
    if unexpected_skips and os.environ.get("CI", "").lower() not in ("", "0", "false"):
        print(f"FAILED: CI allows only the skips in {HERE / 'expected_skips.txt'}. Install the missing prerequisite.")
        return code or TESTS_FAILED
    return code


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        sys.exit(130)
