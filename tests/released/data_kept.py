#!/usr/bin/env python3
"""Starts the current controller on a release's data, and checks that the recorded queries get the same answers.

The controller must then accept a write.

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
            "max_supported_level", "min_supported_level",
            "oldest_revision", "oldest_time_ms"}  # the leader trims compacted revisions after an hour
LOWEST_LEVEL = 12  # to which a leader raises metadata.version
NO_OWNER = 2**31 - 1


def forget_placeholders(answers: dict[str, Any]) -> None:
    """Level 8 gave a partition without an owner any broker as its replica. The raise unassigns it."""
    for partition in answers.get("topic get unserved", {}).get("partitions", []):
        if partition["leader"] == -1 and partition["replicas"] != [NO_OWNER]:
            for broker in answers["broker list"]["brokers"]:
                broker["replica_count"] -= broker["broker_id"] in partition["replicas"]
            partition.update(replicas=[NO_OWNER], leader_epoch=partition["leader_epoch"] + 1,
                             partition_epoch=partition["partition_epoch"] + 1)


def read_answers(released: Path) -> dict[str, Any]:
    answers: dict[str, Any] = json.loads((released / "answers.json").read_text(encoding="utf-8"))
    forget_placeholders(answers)
    for answer in answers.values():
        for feature in answer.get("features", []):
            if feature["name"] == "metadata.version":
                feature["finalized_level"] = max(feature["finalized_level"], LOWEST_LEVEL)
    return answers


def try_write(controller: Controller) -> Iterator[str]:
    run = controller.ask("config set --broker-default log.retention.ms=86400001")
    if run.returncode != 0:
        yield f"a write fails: {run.stdout.strip()[:200]} {run.stderr.strip()[:200]}"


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
    answers = read_answers(released)
    differences: list[str] = []
    with released_data(released) as data:
        with Controller(programs, data) as controller:
            for question, old in answers.items():
                run = controller.ask(question)
                if run.returncode != 0:
                    differences.append(f"{question}: exit {run.returncode}: {run.stderr.strip()[:200]}")
                else:
                    differences += missing(old, json.loads(run.stdout), question)
            differences += try_write(controller)
        verified = subprocess.run([str(programs / "kvorumd"), "verify", "--data-dir", str(data)],
                                  capture_output=True, text=True, check=False)
        if verified.returncode != 0:
            differences.append(f"kvorumd verify: exit {verified.returncode}: {verified.stderr.strip()[:200]}")
    print(f"{len(answers)} questions, {len(differences)} differences")
    print("\n".join(differences))
    return 1 if differences or not answers else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
