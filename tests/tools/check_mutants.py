#!/usr/bin/env python3
"""Checks the known bugs that the preset `mutants` builds in.

Each must be on its own line, `KVORUM_MUTANT(name, statement);`, so that readers of the surrounding code can skip it.
Each must have a row in tests/sim/mutants.txt, and no other code may test for them. Run it from any directory. It lists
every violation and exits with 1 if there is one.
"""

import pathlib
import re
import sys
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
FOLDERS = ("server", "storage", "client", "tests/sim/services")  # the last one models nodes and their witnesses

COMMENT = re.compile(r"//[^\n]*|/\*.*?\*/", re.DOTALL)
USE = re.compile(r"\bKVORUM_MUTANT\b")
LINE = re.compile(r"^ *KVORUM_MUTANT\((\w+),\s", re.MULTILINE)
ANYWHERE = re.compile(r"\bKVORUM_MUTANT\((\w+)")
OTHER_WAY = re.compile(r"\b(?:KVORUM_MUTANTS|KVORUM_IS_MUTANT|IsSelectedMutant|SelectMutant)\b")


def code_files() -> Iterator[tuple[pathlib.Path, str]]:
    for folder in FOLDERS:
        for path in sorted((ROOT / folder).rglob("*")):
            if path.suffix in (".h", ".cc") and path.stem != "mutants":
                yield path.relative_to(ROOT), COMMENT.sub("", path.read_text())


def known_mutants() -> set[str]:
    rows = (ROOT / "tests/sim/mutants.txt").read_text().splitlines()
    return {row.split("|")[0].strip() for row in rows if row.strip() and not row.startswith("#")}


def check() -> list[str]:
    breaches = []
    used: set[str] = set()
    for path, code in code_files():
        used.update(ANYWHERE.findall(code))
        if len(LINE.findall(code)) != len(USE.findall(code)):
            breaches.append(f"{path}: a KVORUM_MUTANT inside a rule; give it a line of its own")
        if OTHER_WAY.search(code):
            breaches.append(f"{path}: only KVORUM_MUTANT may ask for a known bug")
    known = known_mutants()
    breaches += [f"tests/sim/mutants.txt lacks {name}" for name in sorted(used - known)]
    breaches += [f"tests/sim/mutants.txt: nothing asks for {name}" for name in sorted(known - used)]
    return breaches


def main() -> int:
    breaches = check()
    print("\n".join(breaches + [f"{len(breaches)} breaches"]))
    return 1 if breaches else 0


if __name__ == "__main__":
    sys.exit(main())
