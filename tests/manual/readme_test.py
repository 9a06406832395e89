#!/usr/bin/env python3
"""Follows the README from top to bottom, as a user who has not installed Kvorum.

It builds in build/quick and uses the README's own ports, so ctest does not run it. It leaves tests/run.sh to its
caller. A `bash` block needs containers or a Kafka cluster, so it must repeat commands of the manual instead.
"""
import collections
import os
import re
import shutil
import signal
import urllib.request
from pathlib import Path

from harness import TOP, USER_ENVIRONMENT, Sandbox, say, wait_for
from terminal import Terminal, copy_clients

README = (TOP / "README.md").read_text(encoding="utf-8")
MANUAL = "".join(page.read_text(encoding="utf-8") for page in (TOP / "docs").rglob("*.md"))
ETCD_PORT = 7430  # and the next two, because a real etcd may use the default port
PATH = ":".join(folder for folder in os.get_exec_path() if not shutil.which("kvorumctl", path=folder))


def start_quickstart(box: Sandbox, command: str) -> None:
    # These keep the build that CI already has.
    settings = {name: USER_ENVIRONMENT.get(name, "") for name in ("KVORUM_WERROR", "KVORUM_OPTIMIZE_CORE")}
    terminal = Terminal(box, TOP, PATH=PATH, **settings)
    box.callback(terminal.shell.wait)
    box.callback(terminal.signal_all, signal.SIGTERM)
    terminal.start(f"exec {command.split('#')[0]} --etcd-port {ETCD_PORT}")
    terminal.shell.expect("In another terminal", timeout=3600)
    browser = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    assert b"<title>" in browser.open(re.findall(r"<(http://127\.0\.0\.1.*?)>", README)[0], timeout=60).read()


def run_example(terminal: Terminal, file: Path, program: str) -> None:
    """Runs a Python program, which must print what its `# prints` comments say."""
    file.write_text(program)
    terminal.paste(f"python3 {file.name}", " ".join(re.findall(r"# prints (.*)", program)))


def wait_for_owners(terminal: Terminal, nodes: int) -> None:
    def has_equal_shares() -> bool:
        owners = re.findall(r"^ *\d+ +(\S.*?) +open ", terminal.paste("kvorumctl topic get shards"), re.MULTILINE)
        return list(collections.Counter(owners).values()) == [12 // nodes for _ in range(nodes)]
    wait_for(has_equal_shares, terminal.shell, timeout=600, interval=0.5)
    say(f"{nodes} nodes serve the partitions")


def main() -> None:
    (_, first), *blocks = re.findall(r"^```(?!text)(\w+)\n(.*?)^```", README, re.MULTILINE | re.DOTALL)
    quickstart, tests = first.splitlines()
    assert tests.startswith("tests/run.sh "), tests
    with Sandbox() as box:
        start_quickstart(box, quickstart)
        clone = copy_clients(box)
        (clone / "build").mkdir()
        (clone / "build/quick").symlink_to(TOP / "build/quick")
        terminal = Terminal(box, clone, PATH=PATH, ETCDCTL_ENDPOINTS=f"127.0.0.1:{ETCD_PORT}")
        for language, text in blocks:
            if language == "bash":
                assert all(line in MANUAL for line in text.splitlines()), f"the manual lacks a line of:\n{text}"
            elif language == "python" and "# prints " in text:
                run_example(terminal, clone / "example.py", text)
            elif language == "python":
                (clone / re.findall(r"Save this as `(.*?)`", README)[0]).write_text(text)
            else:
                terminal.paste(text, " ".join(re.findall(r"# prints (.*)", text)))
        terminal.paste("kvorumctl entry get config/color", "green")
        wait_for_owners(terminal, 2)
        wait_for(lambda: len(set(terminal.shell.find(r"serving (\d+)"))) == 12, terminal.shell, timeout=60)
        terminal.paste(re.findall(r"`(kill .*?)`", README)[0] + "; wait")
        wait_for_owners(terminal, 0)


if __name__ == "__main__":
    main()
