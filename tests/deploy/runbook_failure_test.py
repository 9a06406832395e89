#!/usr/bin/env python3
"""Checks that every shell block in docs/operations stops at the first failed step when it is pasted into a shell.

Each block runs once per step, with stubs instead of programs, and with that step failing.
tests/integration/manual_test.py runs the blocks with real programs.
"""

import re
import shutil
import subprocess
import tempfile
import textwrap
import unittest
from pathlib import Path

PAGES = Path(__file__).resolve().parents[2] / "docs/operations"
BASH = shutil.which("bash")
# The first block of these sections is not a sequence of dependent steps.
EXEMPT = {
    ("troubleshooting", "First steps"),  # must collect all diagnostics, especially if `status` fails
    ("monitoring", "Change history"),
    ("policies", "# Topic policies"),
    ("kvorumctl", "Watch changes"),
}
TUTORIAL = ("security", "Try it on one machine")  # has background jobs and intended failures

# PATH is empty, so every program ends up in `step`. A retry loop ends at its first `sleep`.
STUBS = """
step() {
    local call="${BASH_LINENO[1]} $*"
    call=${call//$'\\n'/ }
    call=${call//$HOME/HOME}
    echo "$call" >>"$HOME/calls"
    while read -r; do :; done # avoids SIGPIPE in a pipeline
    echo output
    [[ $call != "$FAILING" ]]
}
command_not_found_handle() { step "$@"; }
cd() { step cd "$@"; }
sleep() { exit 1; }
date() { echo 1; }
"""


def read_blocks():
    """Yields the page, the section and the text of each block."""
    for page in sorted(PAGES.glob("*.md")):
        for section in page.read_text(encoding="utf-8").split("\n## "):
            place = (page.stem, section.splitlines()[0])
            blocks = re.findall(r"^ *```(?:ba)?sh\n(.*?)^ *```$", section, re.MULTILINE | re.DOTALL)
            if place != TUTORIAL:
                yield from ((*place, textwrap.dedent(block)) for block in blocks[place in EXEMPT:])


def paste(block, failing=""):
    """Returns the script's lines, the calls as "LINE COMMAND", and the exit code."""
    scripts = "".join(f'{path}() {{ step {path} "$@"; }}\n' for path in re.findall(r"deploy/[\w/-]+\.sh", block))
    script = STUBS + scripts + block
    with tempfile.TemporaryDirectory() as home:
        for name in ("calls", *re.findall(r"PACKAGE=(\S+)", block)):
            Path(home, name).touch()
        Path(home, "script").write_text(script, encoding="utf-8")
        result = subprocess.run([BASH, "script"], cwd=home, stdin=subprocess.DEVNULL, capture_output=True, timeout=60,
                                env={"PATH": home, "HOME": home, "EDITOR": "editor", "FAILING": failing,
                                     "KVORUM_ENDPOINTS": "host-a:7400"}, check=False)
        return script.splitlines(), Path(home, "calls").read_text(encoding="utf-8").splitlines(), result.returncode


def problems_of(block):
    # The stubs do not run remote commands.
    if remote := re.search(r"""(?:ssh|sh -c) [^'"\n]*(['"])(?:(?!\1).)*;""", block):
        yield f"a remote command continues after `;`: {remote[0]}"
    _, steps, code = paste(block)
    if code != 0:
        yield "the block fails although every step succeeds"
    for step in dict.fromkeys(steps):
        lines, calls, code = paste(block, failing=step)
        line = step.split()[0]
        later = calls[calls.index(step) + 1:]
        if " | " in lines[int(line) - 1]:  # the commands of a pipeline run concurrently
            later = [call for call in later if call.split()[0] != line]
        if later or code == 0:
            yield f"after a failure of `{step}`, the block runs {later} and exits with code {code}"


class RunbookFailureTest(unittest.TestCase):
    def test_every_block_stops_at_the_first_failure(self):
        blocks = list(read_blocks())
        self.assertIn(("backup", "Restore a backup"), [block[:2] for block in blocks])
        for page, section, block in blocks:
            with self.subTest(page=page, section=section):
                self.assertIsNone(next(problems_of(block), None))

    def test_typical_mistakes_are_found(self):
        for block in ("check\nwipe\n", "for n in 1 2; do stop $n && start $n || break; done\n",
                      "(\nset -e\npack | unpack\nwipe\n)\n", "ssh host 'check; wipe'\n"):
            self.assertTrue(list(problems_of(block)), block)


if __name__ == "__main__":
    unittest.main()
