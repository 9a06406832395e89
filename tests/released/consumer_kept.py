#!/usr/bin/env python3
"""Runs a freshly compiled consumer from a release against the current controller on that release's data.

Usage: consumer_kept.py BIN_DIR RELEASED_DIR COMMAND...     the endpoint is appended to COMMAND
"""
import subprocess
import sys
from pathlib import Path

from programs import Controller, released_data


def main(bin_dir: str, released_dir: str, *command: str) -> int:
    with released_data(Path(released_dir)) as data, Controller(Path(bin_dir), data) as controller:
        done = subprocess.run([*command, controller.endpoints], timeout=100, check=False)
    return done.returncode


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
