#!/usr/bin/env python3
"""Checks one client library against conditions.txt. Usage: conditions_test.py BIN_DIR cpp|python|java|go

It uses the drivers of failures_test.py. They recognize a condition by the underscore in its name, run it once with a
timeout of SECONDS, and print "ENDPOINTS ok" if it succeeds.
"""
import contextlib
import sys
from pathlib import Path

from difficult_network import NETWORKS
from failures_test import Observer, start_driver
from harness import Quorum

TIMEOUT_S = 30  # also a node's lease, so it must not exceed max-lease-ms


def expected_outcomes(library: str) -> dict[str, str]:
    lines = Path(__file__).with_name("conditions.txt").read_text(encoding="utf-8").splitlines()
    (_, *libraries, _), *rows = (line.split() for line in lines if line and line[0] != "#")
    for condition, *words in rows:
        cells, reason = words[:len(libraries)], words[len(libraries):]
        assert (len(set(cells)) > 1) == bool(reason), f"{condition} must have a reason exactly if its cells differ"
    return {condition: cells[libraries.index(library)] for condition, *cells in rows}


def result_of(condition: str, observer: Observer, quorum: Quorum) -> str:
    if condition not in NETWORKS:
        return observer.run(condition, quorum.endpoints, TIMEOUT_S)
    with contextlib.closing(NETWORKS[condition]()) as network:
        result = observer.run(condition, network.endpoints, TIMEOUT_S)
    return network.complaint() or result


def main() -> None:
    bin_dir, library = Path(sys.argv[1]), sys.argv[2]
    expected = expected_outcomes(library)
    with Quorum(bin_dir, size=1) as quorum:
        quorum.ctl("topic", "create", "shards", "--exclusive", "--partitions", "1")
        observer = Observer(start_driver(quorum, bin_dir, library))
        found = {condition: result_of(condition, observer, quorum) for condition in expected}
    wrong = [condition for condition in expected if found[condition].split()[0] != expected[condition]]
    for condition in wrong:
        print(f"{condition}: expected {expected[condition]}, found {found[condition]}")
    print(f"{library}: {len(expected) - len(wrong)} of {len(expected)} conditions agree with conditions.txt")
    sys.exit(bool(wrong))


if __name__ == "__main__":
    main()
