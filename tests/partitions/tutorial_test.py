#!/usr/bin/python3
"""Runs the blocks of docs/tutorial.md in one shell, on free ports. Usage: tutorial_test.py BIN_DIR"""
import contextlib
import functools
import os
import re
import shutil
import signal
import sys
from pathlib import Path

from harness import TOP, Sandbox, say


def end_group(shell):
    with contextlib.suppress(ProcessLookupError):
        os.killpg(shell.popen.pid, signal.SIGKILL)


def main(bin_dir):
    with Sandbox() as box:
        free_port = functools.cache(lambda _: box.free_address().split(":")[1])
        page = re.sub(r"\b(74\d\d|808\d)\b", lambda port: free_port(port[0]), (TOP / "docs/tutorial.md").read_text())
        blocks = re.findall(r"```sh\n(.*?)```(?:\n\n```text\n(.*?)```)?", page, re.DOTALL)
        assert len(blocks) > 5
        shell = box.spawn("bash", "-e", cwd=TOP, start_new_session=True, env={
            **os.environ, "PATH": f"{bin_dir}:{os.environ['PATH']}", "TMPDIR": str(box.folder), "no_proxy": "*"})
        box.callback(end_group, shell)
        for number, (commands, expected) in enumerate(blocks):
            if commands.startswith("grpcurl") and not shutil.which("grpcurl"):
                say(f"block {number} is not run, because grpcurl is not installed")
                continue
            start = len(shell.lines)
            print(f"{{ {commands} }} </dev/null; echo end of block {number}", file=shell.popen.stdin, flush=True)
            shell.expect(f"end of block {number}$", timeout=300)
            output = " ".join("".join(shell.lines[start:]).split())
            assert re.search(re.escape(" ".join(expected.split())).replace("…", ".*"), output), commands + output


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
