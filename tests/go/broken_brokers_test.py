#!/usr/bin/env python3
"""Breaks the example broker in one place at a time, and expects the fault run to notice.

Usage: broken_brokers_test.py BIN_DIR [NAME...]
"""
import json
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

from harness import TOP, run, say, try_run

BIN, CLIENT = Path(sys.argv[1]).resolve(), TOP / "client/go"
ATTEMPTS = 4  # a deposed leader can read its stream before its queued requests


class Defect(NamedTuple):
    file: str
    correct: str
    broken: str
    fault: str
    complaint: str


DEFECTS = {
    "unguarded-offsets": Defect("example/broker/api.go", ", kvorum.If(l.Guard()))", ")", "depose", "deposed broker"),
    "early-acknowledgement": Defect("example/broker/leader.go", "l.highWatermark <= offset", "false",
                                    "strand", "acknowledged messages are lost"),
    "no-minimum-isr": Defect("leadership.go", " || len(l.state.ISR) < l.minISR", "",
                             "isolate", "acknowledged messages are lost"),
    "old-epochs": Defect("example/broker/follower.go",
                         "state.Leader == b.id || request.LeaderEpoch != state.LeaderEpoch",
                         "state.Leader < -1", "depose", "messages are lost"),
    "no-truncation": Defect("example/broker/follower.go", "replica.epochAt(request.From-1) != request.PreviousEpoch",
                            "false", "isolate", "messages are lost"),
}


def build(defect: Defect, folder: Path) -> Path:
    source = (CLIENT / defect.file).read_text(encoding="utf-8")
    assert source.count(defect.correct) == 1, defect
    (folder / "broken.go").write_text(source.replace(defect.correct, defect.broken), encoding="utf-8")
    overlay = {"Replace": {str(CLIENT / defect.file): str(folder / "broken.go")}}
    (folder / "overlay.json").write_text(json.dumps(overlay), encoding="utf-8")
    run("go", "build", "-overlay", folder / "overlay.json", "-o", folder / "broker", "./example/broker", cwd=CLIENT)
    return folder / "broker"


def check(name: str, defect: Defect, program: Path) -> None:
    for seed in range(1, ATTEMPTS + 1):
        result = try_run(TOP / "tests/brokers/message_faults_test.py", BIN, f"--seed={seed}",
                         *[f"--fault={defect.fault}"] * 2, "--", program, "serve")
        if complaints := [line for line in result.stderr.splitlines() if defect.complaint in line]:
            return say(f"{name}, seed {seed}: {complaints[0]}")
    raise AssertionError(f"the run has not noticed the defect {name}:\n{result.stdout}{result.stderr}")


if __name__ == "__main__":
    for chosen in sys.argv[2:] or DEFECTS:
        with tempfile.TemporaryDirectory(prefix="kvorum-test-") as scratch:
            check(chosen, DEFECTS[chosen], build(DEFECTS[chosen], Path(scratch)))
