#!/usr/bin/python3
"""Starts the current controller on a release's data, and checks that the recorded queries get the same answers.

Usage: data_kept.py BIN_DIR RELEASED_DIR
"""
import json
import subprocess
import sys
from pathlib import Path
from typing import Any, Iterator

from programs import Controller, released_data

# These fields hold ages, remaining times, the position of a read, or values that can grow between releases.
VOLATILE = {"last_heartbeat_age_ms", "expires_in", "header", "position", "max_level", "supported_max_level",
            "max_supported_level"}


def missing(old: Any, new: Any, where: str) -> Iterator[str]:
    """Yields the parts of `old` that `new` lacks. Extra fields and extra items in lists of objects are allowed."""
    if isinstance(old, dict) and isinstance(new, dict):
        for key, value in old.items():
            if key not in VOLATILE:
                yield from missing(value, new[key], f"{where}.{key}") if key in new else [f"{where}.{key} is gone"]
    elif isinstance(old, list) and isinstance(new, list) and old and all(isinstance(item, dict) for item in old):
        for i, item in enumerate(old):
            if all(any(missing(item, candidate, "")) for candidate in new):
                yield f"{where}[{i}] has no equal: {json.dumps(item)[:200]}"
    elif old != new:
        yield f"{where}: {old!r} became {new!r}"


def main(bin_dir: str, released_dir: str) -> int:
    released, programs = Path(released_dir), Path(bin_dir)
    answers = json.loads((released / "answers.json").read_text(encoding="utf-8"))
    differences: list[str] = []
    with released_data(released) as data:
        with Controller(programs, data) as controller:
            for question, old in answers.items():
                run = controller.ask(question)
                if run.returncode != 0:
                    differences.append(f"{question}: exit {run.returncode}: {run.stderr.strip()[:200]}")
                else:
                    differences += missing(old, json.loads(run.stdout), question)
        verified = subprocess.run([str(programs / "kvorumd"), "verify", "--data-dir", str(data)],
                                  capture_output=True, text=True, check=False)
        if verified.returncode != 0:
            differences.append(f"kvorumd verify: exit {verified.returncode}: {verified.stderr.strip()[:200]}")
    print(f"{len(answers)} questions, {len(differences)} differences")
    print("\n".join(differences))
    return 1 if differences or not answers else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
