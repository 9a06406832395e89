#!/usr/bin/env python3
"""Records the pass of a part of .ci/run as that of the release's step for it.

Usage: ci_pass.py PART                  before the part: prints the hash of its inputs
       ci_pass.py PART HASH SECONDS     after it has passed
Records nothing if the part is no step of a release, if the tree is no Git checkout, or if a file has changed meanwhile.
"""
import sys
from pathlib import Path

from nightly_steps import CI
from step_runner import Passes, StepError


def main(part: str, key: str | None = None, seconds: str = "0") -> None:
    passes = Passes(Path(__file__).resolve().parents[2])
    if not (check := CI.get(part.removeprefix("all-"))) or key == "":
        return
    try:
        if key is None:
            print(passes.key(check))
        else:
            passes.record(check, key, int(seconds))
    except (StepError, OSError) as error:
        print(f"The pass of `{part}` will not count for a release: {error}", file=sys.stderr)


if __name__ == "__main__":
    main(*sys.argv[1:])
