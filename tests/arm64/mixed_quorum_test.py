#!/usr/bin/env python3
"""Runs a quorum of native and emulated arm64 controllers. run.sh calls it.

Each architecture leads, is killed, and recovers a data directory that the other one wrote.
Usage: mixed_quorum_test.py NATIVE_BIN_DIR ARM64_BIN_DIR
"""
import base64
import sys
from pathlib import Path

from harness import Process, Quorum, wait_for

NATIVE, ARM64 = (Path(argument).resolve() for argument in sys.argv[1:])


class MixedQuorum(Quorum):
    def __init__(self) -> None:
        super().__init__(NATIVE, secure=True, flags=["--quorum-fetch-timeout-ms=8000"])
        self.emulated = {1}
        self.written: dict[str, str] = {}

    def launch(self, node: int, *flags: str) -> Process:
        self.bin_dir, self.launcher = (ARM64, ["qemu-aarch64"]) if node in self.emulated else (NATIVE, [])
        process = super().launch(node, *flags)
        self.bin_dir = NATIVE
        return process

    def write(self) -> None:
        # The text has bytes above 127, because char is unsigned only on arm64.
        for letter in "zé":
            key = f"{letter}-{len(self.written)}"
            self.written[key] = key * 1000
            self.ctl("entry", "put", key, self.written[key])
        self.ctl("topic", "create", f"topic-{len(self.written)}", "--exclusive", "--partitions=8")

    def has_one_state(self) -> bool:
        hashes = [node["quorum"]["state_hash"] for node in self.ctl("status", "--wait=healthy")["nodes"]]
        return len(hashes) == 3 and len(set(hashes)) == 1

    def check(self) -> None:
        wait_for(self.has_one_state, "all controllers have the same state hash")
        found = [(entry["key"], base64.b64decode(entry["value"]).decode())
                 for entry in self.ctl("entry", "list")["entries"]]
        assert found == sorted(self.written.items()), [key for key, _ in found]


def main() -> None:
    with MixedQuorum() as quorum:
        quorum.wait_until_ready()
        for node in (2, 1, 2):
            quorum.ctl("quorum", "transfer-leadership", f"--node-id={node}")
            quorum.write()
            quorum.ctl_text("snapshot", "make")
            quorum.write()
            quorum.check()
            assert quorum.leader() == node
            print(f"node {node} led, with {sorted(quorum.emulated)} on arm64", flush=True)
            quorum.nodes[node].kill()
            quorum.write()
            quorum.emulated ^= {node}
            quorum.start(node)
            quorum.check()


if __name__ == "__main__":
    main()
