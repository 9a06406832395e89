#!/usr/bin/env python3
"""Runs the blocks of the tutorial or of another page in one shell, on free ports.

Usage: tutorial_test.py BIN_DIR [PAGE]
"""
import functools
import os
import re
import shutil
import sys
from pathlib import Path

from harness import TOP, Sandbox
from pages import blocks_of
from terminal import Terminal, copy_clients

TUTORIAL = "docs/services/try.md"


def main(bin_dir: str, path: str = TUTORIAL) -> None:
    with Sandbox() as box:
        free_port = functools.cache(lambda _: box.free_address().split(":")[1])
        page = re.sub(r"\b(74\d\d|808\d)\b", lambda port: free_port(port[0]), (TOP / path).read_text())
        blocks = blocks_of(page)
        assert len(blocks) > 5
        needs_grpcurl = "|".join(["grpcurl", *(f"^{name} " for name in re.findall(r"(\w+)\(\) { grpcurl", page))])
        runnable = [block for block in blocks
                    if shutil.which("grpcurl") or not re.search(needs_grpcurl, block[0], re.MULTILINE)]
        terminal = Terminal(box, copy_clients(box), PATH=f"{Path(bin_dir).resolve()}:{os.environ['PATH']}")
        for block in runnable[:-1]:
            print(terminal.paste(*block))
        if path == TUTORIAL:
            # The node must use the virtual environment, and its error must end the wait.
            terminal.paste(f"pip uninstall -y kvorum; ! start_node 4 {free_port('')}", "No module named 'kvorum'")
        terminal.paste(*runnable[-1])
    if runnable != blocks:
        print(f"skipped: {len(blocks) - len(runnable)} blocks need grpcurl")
        sys.exit(77)


if __name__ == "__main__":
    main(*sys.argv[1:])
