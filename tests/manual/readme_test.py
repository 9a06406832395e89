#!/usr/bin/env python3
"""Follows the README and then the first page of the manual, as a user who has not installed Kvorum.

It builds in build/quick and uses the README's own ports, so ctest does not run it. It leaves tests/run.sh to its
caller. A `bash` block needs containers, so it must repeat commands of the manual instead.
"""
import os
import re
import shutil
import signal
import urllib.request

from harness import TOP, USER_ENVIRONMENT, Sandbox
from pages import blocks_of, read_page
from terminal import Terminal, copy_clients

README = (TOP / "README.md").read_text(encoding="utf-8")
MANUAL = "".join(page.read_text(encoding="utf-8") for page in (TOP / "docs").rglob("*.md"))
FIRST_PAGE = read_page("docs/development/try.md")
PATH = ":".join(folder for folder in os.get_exec_path() if not shutil.which("kvorumctl", path=folder))


def start_quickstart(box: Sandbox, command: str) -> None:
    # These keep the build that CI already has.
    settings = {name: USER_ENVIRONMENT.get(name, "") for name in ("KVORUM_WERROR", "KVORUM_OPTIMIZE_CORE")}
    terminal = Terminal(box, TOP, PATH=PATH, **settings)
    box.callback(terminal.shell.wait)
    box.callback(terminal.signal_all, signal.SIGTERM)
    terminal.start(f"exec {command}")
    terminal.shell.expect("In another terminal", timeout=3600)
    browser = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    for page in (README, FIRST_PAGE):
        assert b"<title>" in browser.open(re.findall(r"<(http://127\.0\.0\.1.*?)>", page)[0], timeout=60).read()


def steps_of(text: str) -> set[str]:
    """Returns the kinds of step in a timeline, whose times and order vary."""
    return set(re.findall(r"^ *[\d.]+ ms  (\w+)", text, re.MULTILINE))


def main() -> None:
    for block in re.findall(r"```bash\n(.*?)```", README, re.DOTALL):
        assert all(line in MANUAL for line in block.splitlines()), f"the manual lacks a line of:\n{block}"
    (first, _), (write, _) = blocks_of(README)
    quickstart, tests = [line.partition("#")[0].strip() for line in first.splitlines()]
    assert tests == "tests/run.sh" and f"```bash\n{quickstart}\n```" in FIRST_PAGE, first
    with Sandbox() as box:
        start_quickstart(box, quickstart)
        clone = copy_clients(box)
        (clone / "build").mkdir()
        (clone / "build/quick").symlink_to(TOP / "build/quick")
        timeline = Terminal(box, clone, PATH=PATH).paste(write, "applied by 3 of 3 brokers")
        assert steps_of(timeline) == steps_of(README), timeline
        terminal = Terminal(box, clone, PATH=PATH)
        assert blocks_of(FIRST_PAGE)
        for block in blocks_of(FIRST_PAGE):
            terminal.paste(*block)


if __name__ == "__main__":
    main()
