#!/usr/bin/env python3
"""Runs the tests that take too long for CI, and prints the result and duration of each step."""
import argparse
import os
import signal
import sys
import textwrap
from pathlib import Path

from nightly_steps import RELEASE, SCHEDULED
from run_ctest import read_list
from step_runner import Build, Check, Runner, StepError

ROOT = Path(__file__).resolve().parents[2]
PARTS = {"release": RELEASE} | {name: part.checks for name, part in SCHEDULED.items()}
STEPS = {check.name: [check] for checks in PARTS.values() for check in checks}
# The environments of python_environment.sh and of add_grpcurl_and_helm in phases.sh.
TOOL_FOLDERS = ("python", "grpcurl", "kubernetes-helm", "helm")


def describe_parts() -> str:
    def row(name: str, text: str) -> str:
        return textwrap.fill(text, 120, initial_indent=f"  {name:16}", subsequent_indent=" " * 18)

    return "\n".join([
        "parts:",
        row("release", "everything that a release must pass. A second run repeats only the steps that have not passed "
                       "with the current programs and scripts."),
        "\nEach other part runs on a schedule, and is due after a change to the subject in its brackets.",
        *(row(name, f"{part.summary} [{part.due_after}]") for name, part in SCHEDULED.items())])


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/nightly.sh", description=__doc__, epilog=describe_parts(),
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART", default=list(SCHEDULED),
                        help="run this part, or one step of a part (default: all parts but release)")
    parser.add_argument("--list", action="store_true", help="print the steps and their commands, and run nothing")
    parser.add_argument("--allow-skips", action="store_true",
                        help="accept tests that lack a prerequisite, and neither use nor record passes")
    arguments = parser.parse_args()
    if unknown := [name for name in arguments.parts if name not in PARTS | STEPS]:
        parser.error(f"there is no part or step '{unknown[0]}'. --help lists the parts.")
    if arguments.allow_skips and "release" in arguments.parts:
        parser.error("a release allows only the skips in tests/tools/expected_skips.txt")
    return arguments


def in_order(steps: list[Check] | tuple[Build, ...]) -> list[Build | Check]:
    """Returns the steps and their builds in the order in which they run."""
    return list(dict.fromkeys(each for step in steps for each in (*in_order(step.needs), step)))


def main() -> int:
    arguments = parse_arguments()
    checks = [check for name in arguments.parts for check in (STEPS | PARTS)[name]]
    if arguments.list:
        for step in in_order(checks):
            print(step.name, *(f"    {line.strip()}" for line in step.script.splitlines() if line.strip()), sep="\n")
        return 0
    os.environ["PATH"] = ":".join([*(f"{ROOT}/build/{name}/bin" for name in TOOL_FOLDERS), os.environ["PATH"]])
    os.environ["KVORUM_WERROR"] = "ON"
    os.environ.pop("PYTHONUNBUFFERED", None)  # see run_ctest.py
    runner = Runner(ROOT, read_list("expected_skips.txt", 3), arguments.allow_skips)
    with runner.exclusive():
        try:
            results = [runner.run(check) for check in checks]
            if "release" in arguments.parts:
                results.append(runner.verify(RELEASE))
        finally:
            print("", *runner.summary(), sep="\n")
    return 0 if all(results) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except StepError as error:
        sys.exit(f"nightly: {error}")
    except KeyboardInterrupt:
        sys.exit(128 + signal.SIGINT)
