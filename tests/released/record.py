#!/usr/bin/env python3
"""Creates the directory for a released commit, against which later releases are checked.

Its data starts as a copy of an earlier release's, so that it has a record of every kind. The current programs then
write to it.
Usage: record.py BIN_DIR EARLIER COMMIT        (folders of this directory)
"""
import json
import shutil
import subprocess
import sys
import tarfile
from pathlib import Path

from programs import Controller, all_flags, released_data

HERE = Path(__file__).resolve().parent
PROTOS = HERE.parents[1] / "protos"
WRITES = ("entry put recorded/by {commit}", "topic create recorded-{commit} --partitions 2 --replication-factor 1",
          "config set --broker-default log.retention.ms=3600000", "snapshot make")


def main(bin_dir: str, earlier: str, commit: str) -> int:
    programs, source, target = Path(bin_dir), HERE / earlier, HERE / commit
    target.mkdir()
    protos = sorted(str(path.relative_to(PROTOS)) for path in (PROTOS / "kvorum").rglob("*.proto"))
    subprocess.run(["protoc", "-I.", "--include_imports", "-o", str(target / "api.pb"), *protos],
                   cwd=PROTOS, check=True)
    (target / "flags.txt").write_text("\n".join(sorted(all_flags(programs))) + "\n", encoding="utf-8")
    for consumer in source.glob("[Cc]onsumer.*"):
        shutil.copy(consumer, target)
    with released_data(source) as data:
        with Controller(programs, data) as controller:
            for write in WRITES:
                controller.ask(write.format(commit=commit)).check_returncode()
            controller.ask(f"backup save {target / 'cluster.backup'}").check_returncode()
            questions = json.loads((source / "answers.json").read_text(encoding="utf-8"))
            answers = {question: json.loads(controller.ask(question).stdout) for question in questions}
        (target / "answers.json").write_text(json.dumps(answers, indent=1), encoding="utf-8")
        with tarfile.open(target / "data.tar.xz", "w:xz") as archive:
            archive.add(data, "data")
    print(f"{target}: {len(answers)} answers")
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
