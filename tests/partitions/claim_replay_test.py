#!/usr/bin/env python3
"""Replays the simulator's transcripts of claims on one client library, and then on a copy that lacks a safety rule.

Usage: claim_replay_test.py BIN_DIR write|python|java|go     "write" creates the transcripts for the others
"""
import json
import os
import re
import shutil
import sys
import tempfile
from pathlib import Path

from harness import TOP, run, try_run

COUNT = 200
BIN, MODE = Path(sys.argv[1]), sys.argv[2]
HERE = Path(__file__).resolve().parent
TRANSCRIPTS = BIN.parent / "claim_transcripts.txt"
RULE = re.compile(r"^.* a late renewal must not revive a grant\n", re.MULTILINE)
# The transcripts must keep reaching these cases when the simulator's random choices change.
CASES = [r"^report\|stuck", r"^leave", r"^prepared .*\|true\|", r"^finish .* false\|", r"\|cancel ", r"\|prepare "]


def remove_rule(source, copy):
    text, count = RULE.subn("", source.read_text(encoding="utf-8"))
    assert count == 1, f"{source} has the rule {count} times"
    copy.write_text(text, encoding="utf-8")
    return copy


# Each of these yields the replay on the library, and then the replay on its broken copy.

def replay_python(scratch):
    for part in ("client/python/kvorum", "protos"):
        shutil.copytree(TOP / part, scratch / part, ignore=shutil.ignore_patterns("__pycache__"))
    source = "client/python/kvorum/lease_state.py"
    remove_rule(TOP / source, scratch / source)
    for top in (TOP, scratch):
        yield try_run(sys.executable, HERE / "claim_replay.py", TRANSCRIPTS,
                      env={**os.environ, "PYTHONPATH": top / "client/python"})


def replay_java(scratch):
    library = (BIN.parent / "tests/java/maven/classpath").read_text(encoding="utf-8").strip()
    broken = remove_rule(TOP / "client/java/src/main/java/kvorum/client/LeaseState.java", scratch / "LeaseState.java")
    run("javac", "-J-XX:TieredStopAtLevel=1", "-cp", library, "-d", scratch, HERE / "ClaimReplay.java", broken)
    for classpath in (f"{library}:{scratch}", f"{scratch}:{library}"):
        yield try_run("java", "-XX:TieredStopAtLevel=1", "-cp", classpath, "kvorum.client.ClaimReplay", TRANSCRIPTS)


def replay_go(scratch):
    source, overlay = TOP / "client/go/shard_table.go", scratch / "overlay.json"
    overlay.write_text(json.dumps({"Replace": {str(source): str(remove_rule(source, scratch / source.name))}}))
    run("go", "test", "-race", "-vet=off", "-overlay", overlay, "-c", "-o", scratch / "broken", cwd=source.parent)
    for program in (BIN / "go_library_test", scratch / "broken"):
        yield try_run(program, "-test.run=TestTranscripts", env={**os.environ, "KVORUM_TEST_TRANSCRIPTS": TRANSCRIPTS})


if MODE == "write":
    transcripts = run(BIN / "kvorum_sim", f"--transcripts={COUNT}")
    missing = [case for case in CASES if not re.search(case, transcripts, re.MULTILINE)]
    assert not missing, f"no transcript has {missing}"
    TRANSCRIPTS.write_text(transcripts, encoding="utf-8")
else:
    with tempfile.TemporaryDirectory(prefix="kvorum-test-") as folder:
        intact, mutated = {"python": replay_python, "java": replay_java, "go": replay_go}[MODE](Path(folder))
    assert intact.returncode == 0 and f"replayed {COUNT} transcripts" in intact.stdout, intact.stdout + intact.stderr
    print(f"{intact.stdout}Without the rule:\n{mutated.stdout}{mutated.stderr}")
    assert re.search(r"transcript \S+, event \d+", mutated.stdout + mutated.stderr), "no transcript needs the rule"
