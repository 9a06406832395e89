#!/usr/bin/env python3
"""Upgrades clusters that release 0.7.0 runs at each of its metadata levels.

Usage: old_level_run.py BIN_DIR OLD_BIN_DIR     OLD_BIN_DIR has the programs of b18b0da
"""
import sys
from pathlib import Path

import grpc

from harness import CALL_TIMEOUT_S, TOP, Quorum, run, say

sys.path.insert(0, str(TOP / "client/python"))
import kvorum  # noqa: E402
from kvorum import v1  # noqa: E402
from kvorum.methods import Methods  # noqa: E402

BAD_DIRECTORY = 72
LOWEST_LEVEL = 12


def read_level(quorum: Quorum) -> int:
    return int(quorum.ctl("feature", "list")["features"][0]["finalized_level"])


def roll(quorum: Quorum, programs: Path, *nodes: int) -> None:
    quorum.bin_dir = programs
    for node in nodes:
        assert quorum.nodes[node].stop() == 0
        quorum.start(node)
        quorum.wait_until_ready()


def set_level(quorum: Quorum, level: int) -> None:
    """Sets the level, and restarts the controllers, so that they mark their directories as checked."""
    quorum.ctl("feature", "downgrade", f"metadata.version={level}", "--yes")
    quorum.ctl("entry", "put", "written", "before")
    roll(quorum, quorum.bin_dir, *quorum.addresses)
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


def assert_serves(quorum: Quorum) -> None:
    quorum.wait_until_ready()
    assert read_level(quorum) == LOWEST_LEVEL
    assert quorum.ctl_text("entry", "get", "--raw", "written") == "before"
    for address in quorum.addresses.values():  # a follower passes the write on, whichever release leads
        with grpc.insecure_channel(address, [("grpc.enable_http_proxy", 0)]) as channel:
            put = Methods.put_entry
            channel.unary_unary(put.path, put.request.SerializeToString)(put.request(key="new"), CALL_TIMEOUT_S)


def roll_forward_and_back(new: Path, old: Path) -> None:
    with Quorum(old) as quorum:
        set_level(quorum, LOWEST_LEVEL)
        roll(quorum, new, 3)
        for leader in 3, 1:
            quorum.ctl("quorum", "transfer-leadership", f"--node-id={leader}")
            assert_serves(quorum)
        downgrade = quorum.try_ctl("feature", "downgrade", "metadata.version=11", "--yes")
        assert "voter 3 supports 12 to" in downgrade.stdout + downgrade.stderr, downgrade
        roll(quorum, new, 2, 1)
        assert_serves(quorum)
        roll(quorum, old, 3, 2, 1)
        assert_serves(quorum)


def roll_after_the_named_command(new: Path, old: Path) -> None:
    with Quorum(old) as quorum:
        set_level(quorum, 11)
        quorum.ctl("quorum", "transfer-leadership", "--node-id=1")
        quorum.wait_until_ready()
        assert quorum.nodes[3].stop() == 0
        quorum.bin_dir = new
        assert_refuses(quorum, 3, "feature upgrade metadata.version=12")
        quorum.ctl("feature", "upgrade", "metadata.version=12")  # which the directory of node 3 lacks
        quorum.start(3)
        quorum.wait_until_ready()
        roll(quorum, new, 2, 1)
        assert_serves(quorum)


def restart_after_a_full_stop(new: Path, old: Path) -> None:
    for level in 10, 11:
        with Quorum(old) as quorum:
            set_level(quorum, level)
            quorum.kill_all()
            quorum.bin_dir = new
            for node in quorum.addresses:
                quorum.launch(node)
            assert_serves(quorum)
            roll(quorum, old, 3, 2, 1)
            assert_serves(quorum)


def restart_with_an_outdated_broker(new: Path, old: Path) -> None:
    with Quorum(old, size=1) as quorum:
        set_level(quorum, 11)
        with kvorum.Client(quorum.endpoints) as client:
            client.register_broker(v1.RegisterBrokerRequest(
                broker_id=7, incarnation_id=b"7" * 16, endpoints=[v1.Endpoint(name="A", host="localhost", port=9092)],
                features=[v1.SupportedFeature(name="metadata.version", min_level=1, max_level=11)]))
        quorum.kill_all()
        quorum.bin_dir = new
        assert_refuses(quorum, 1, "fenced until they are upgraded: 7", "accept-upgrade-changes")
        quorum.start(1, "--accept-upgrade-changes=true")
        assert_serves(quorum)


if __name__ == "__main__":
    for scenario in (roll_forward_and_back, roll_after_the_named_command, restart_after_a_full_stop,
                     restart_with_an_outdated_broker):
        scenario(*(Path(argument).resolve() for argument in sys.argv[1:]))
        say(f"{scenario.__name__} passed")
