#!/usr/bin/env python3
"""Restores a release's metadata into an empty controller, and repeats the queries recorded for that release.

It uses both the release's own backup and one that the current programs create from its data. Brokers and leaders are
ignored, because a restore changes them. A restore ends all sessions, so their entries must be gone.

Usage: backup_kept.py BIN_DIR RELEASED_DIR
"""
import base64
import json
import sys
import tempfile
from pathlib import Path
from typing import Any, Iterator

from data_kept import missing, read_answers, try_write
from programs import Controller, released_data

KEPT = ("entry", "config", "quota", "acl", "credential", "feature")


def save(programs: Path, released: Path, backup: Path) -> None:
    with released_data(released) as data, Controller(programs, data) as controller:
        for command in (f"backup save {backup}", f"backup check {backup}"):
            controller.ask(command).check_returncode()


def subtract(usage: dict[str, Any], entries: list[dict[str, Any]]) -> None:
    size = sum(len(entry["key"].encode()) + len(base64.b64decode(entry["value"])) for entry in entries)
    usage["entry_count"] = str(int(usage["entry_count"]) - len(entries))
    usage["size_bytes"] = str(int(usage["size_bytes"]) - size)


def without_sessions(answers: dict[str, Any]) -> dict[str, Any]:
    """Returns the answers without the entries that sessions own. Asking for such an entry must fail."""
    owned = [entry for answer in answers.values() for entry in answer.get("entries", []) if entry.get("session_id")]
    for question, answer in answers.items():
        if answer.get("entry", {}).get("session_id"):
            answers[question] = None
        elif "entries" in answer:
            gone = [entry for entry in answer["entries"] if entry in owned]
            answer["entries"] = [entry for entry in answer["entries"] if entry not in gone]
            for counted in answer, answer.get("state", {}):
                if "count" in counted:
                    counted["count"] = str(int(counted["count"]) - len(gone))
        for namespace in list(answer.get("namespaces", [])):
            gone = [entry for entry in owned if entry["namespace"] == namespace["name"]]
            subtract(namespace, gone)
            if gone and namespace["entry_count"] == "0":
                answer["namespaces"].remove(namespace)
        if "store" in answer:
            subtract(answer["store"], owned)
    return answers


def lost(programs: Path, backup: Path, data: Path, answers: dict[str, object]) -> Iterator[str]:
    """Restores `backup` into the empty directory `data`, and reports the recorded answers that are missing."""
    with Controller(programs, data) as controller:
        restored = controller.ask(f"cluster init --from-backup {backup} --trust-backup")
        if restored.returncode != 0:
            yield f"{backup.name}: {restored.stderr}"
        for question, answer in answers.items():
            run = controller.ask(question)
            new = json.loads(run.stdout) if run.returncode == 0 else run.stderr.strip()[:200]
            if answer is None:
                new = None if run.returncode != 0 and "UNKNOWN_KEY" in run.stdout + run.stderr else new
            yield from missing(answer, new, f"{backup.name}: {question}")
        yield from try_write(controller)


def main(bin_dir: str, released_dir: str) -> int:
    released, programs = Path(released_dir), Path(bin_dir)
    answers = read_answers(released)
    kept = without_sessions({question: answer for question, answer in answers.items() if question.startswith(KEPT)})
    differences: list[str] = []
    with tempfile.TemporaryDirectory() as scratch:
        made = Path(scratch) / "made.backup"
        save(programs, released, made)
        left = released / "cluster.backup"  # the first releases had no backups
        for backup in [made, left] if left.exists() else [made]:
            differences += lost(programs, backup, Path(scratch) / f"from-{backup.stem}", kept)
    print(f"{len(kept)} questions, {len(differences)} differences")
    print("\n".join(differences))
    return 1 if differences or not kept else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
