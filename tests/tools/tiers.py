#!/usr/bin/env python3
"""Prints the regular expression with which ctest selects a tier of tests/tiers.txt, and the tiers before it.

Usage: tiers.py first|ci|all
"""
import sys
from pathlib import Path

TIERS = ("first", "ci", "all")
TABLE = Path(__file__).resolve().parents[1] / "tiers.txt"


def read_patterns(table: Path = TABLE) -> list[tuple[str, str]]:
    """Returns each pattern with its tier. Exits at an unknown tier."""
    patterns: list[tuple[str, str]] = []
    for number, line in enumerate(table.read_text(encoding="utf-8").splitlines(), 1):
        tier, *globs = line.partition("#")[0].split() or [TIERS[0]]
        if tier not in TIERS:
            sys.exit(f"{table}:{number}: a line must begin with one of {', '.join(TIERS)}")
        patterns += [(tier, glob) for glob in globs]
    return patterns


def to_regex(glob: str) -> str:
    """Uses only syntax that ctest and Python share."""
    return "^" + glob.replace(".", "[.]").replace("*", ".*").replace("?", ".") + "$"


def regex_of(tier: str) -> str:
    return "|".join(to_regex(glob) for own, glob in read_patterns() if TIERS.index(own) <= TIERS.index(tier))


if __name__ == "__main__":
    if len(sys.argv) != 2 or sys.argv[1] not in TIERS:
        sys.exit(__doc__)
    print(regex_of(sys.argv[1]))
