#!/usr/bin/env python3
"""Upgrades the controllers of a release one at a time, and then the metadata level, under traffic from its clients.

Usage: service_upgrade_run.py BIN_DIR OLD_CHECKOUT
OLD_CHECKOUT has the sources of b18b0da or a later release, its programs with demo_broker and node_driver in
build/release/bin, and the output of client/java/build.sh in build/java. All four libraries run, and stay old.
"""
import sys
from pathlib import Path

from harness import Quorum, say, wait_for
from old_release import OldRelease
from old_traffic import upgrade_under_old_clients


def upgrade_controllers(quorum: Quorum, bin_dir: Path) -> None:
    quorum.bin_dir = bin_dir
    for controller in quorum.addresses:
        assert quorum.nodes[controller].stop() == 0
        quorum.start(controller)
        quorum.wait_until_ready()
    level = quorum.ctl("feature", "list")["features"][0]["max_supported_level"]
    wait_for(lambda: quorum.try_ctl("feature", "upgrade", f"metadata.version={level}").returncode == 0, "the new level")
    say(f"the controllers are at level {level}")


def main(bin_dir: Path, old: Path) -> None:
    with Quorum(old / "build/release/bin") as quorum:
        upgrade_under_old_clients(quorum, OldRelease(quorum, old), lambda: upgrade_controllers(quorum, bin_dir))


if __name__ == "__main__":
    main(*(Path(argument).resolve() for argument in sys.argv[1:]))
