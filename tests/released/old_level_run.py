#!/usr/bin/env python3
"""Upgrades clusters that an earlier release runs below metadata level 10.

Usage: old_level_run.py BIN_DIR OLD_BIN_DIR     OLD_BIN_DIR has the programs of f7fd6d8
"""
import sys
from pathlib import Path

from harness import Quorum, run, say

BAD_DIRECTORY = 72


def read_level(quorum: Quorum) -> int:
    return int(quorum.ctl("feature", "list")["features"][0]["finalized_level"])


def lower_level(quorum: Quorum, level: int) -> None:
    quorum.ctl("feature", "downgrade", f"metadata.version={level}", "--yes")
    quorum.ctl("entry", "put", "written", "before")
    for address in quorum.addresses.values():  # a linearizable read shows that the controller has the write
        run(quorum.bin_dir / "kvorumctl", "--endpoints", address, "entry", "get", "written")


def assert_refuses(quorum: Quorum, node: int, *words: str) -> None:
    def files() -> dict[Path, bytes]:
        return {path: path.read_bytes() for path in quorum.data_dir(node).rglob("*") if path.is_file()}

    before = files()
    process = quorum.launch(node)
    assert process.wait() == BAD_DIRECTORY, process
    assert all(process.find(word) for word in (*words, "cause: old_level")), process
    assert files() == before


def assert_serves(quorum: Quorum, level: int) -> None:
    quorum.wait_until_ready()
    assert read_level(quorum) == level
    assert quorum.ctl_text("entry", "get", "--raw", "written") == "before"
    quorum.ctl("entry", "put", "new", "after")


def roll_after_the_named_command(new: Path, old: Path) -> None:
    with Quorum(old) as quorum:
        lower_level(quorum, 9)
        assert quorum.nodes[3].stop() == 0
        quorum.bin_dir = new
        assert_refuses(quorum, 3, "feature upgrade metadata.version=10")
        quorum.ctl("feature", "upgrade", "metadata.version=10")  # which the directory of node 3 lacks
        quorum.start(3)
        for node in 2, 1:
            quorum.wait_until_ready()
            assert quorum.nodes[node].stop() == 0
            quorum.start(node)
        assert_serves(quorum, 10)


def restart_after_a_full_stop(new: Path, old: Path) -> None:
    with Quorum(old) as quorum:
        quorum.ctl("acl", "create", "--principal=User:alice", "--operation=all", "--resource-type=topic",
                   "--name=orders")
        lower_level(quorum, 8)
        quorum.kill_all()
        quorum.bin_dir = new
        assert_refuses(quorum, 1, "ALLOW ALL on 'orders' for 'User:alice'", "accept-upgrade-changes")
        for node in quorum.addresses:
            quorum.launch(node, "--accept-upgrade-changes=true")
        assert_serves(quorum, 10)


if __name__ == "__main__":
    for scenario in roll_after_the_named_command, restart_after_a_full_stop:
        scenario(*(Path(argument).resolve() for argument in sys.argv[1:]))
        say(f"{scenario.__name__} passed")
