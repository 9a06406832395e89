#!/usr/bin/env python3
"""Reports the released commands and flags that the current programs lack.

Usage: flags_kept.py BIN_DIR RELEASED/flags.txt
"""
import sys
from pathlib import Path

from programs import all_flags

# Only releases before 0.7.0 needed these, and the changelog has their upgrade steps.
REMOVED = {"kvorumctl feature upgrade --accept-acl-ranges"}


def main(bin_dir: str, path: str) -> int:
    released = set(Path(path).read_text(encoding="utf-8").split("\n")) - {""} - REMOVED
    gone = sorted(released - all_flags(Path(bin_dir)))
    print(f"{len(released) - len(gone)} of {len(released)} commands and flags are there")
    for flag in gone:
        print(f"gone: {flag}")
    return 1 if gone or not released else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
