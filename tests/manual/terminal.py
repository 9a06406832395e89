"""The shell of a new user, who pastes the blocks of a page."""
import contextlib
import itertools
import os
import re
import shutil
import signal
from pathlib import Path

from harness import TOP, Sandbox


def copy_clients(box: Sandbox) -> Path:
    """Returns a copy of the clients' part of the checkout, because pip and the user create files there."""
    clone = Path(box.folder, "clone")
    for folder in ("client", "protos"):
        shutil.copytree(TOP / folder, clone / folder,
                        ignore=shutil.ignore_patterns("build", "*.egg-info", "node_modules"))
    shutil.copy(TOP / "CMakeLists.txt", clone)
    return clone


class Terminal:
    """Exits at the first failed command. Its jobs are killed with the sandbox."""

    def __init__(self, box: Sandbox, folder: Path, **variables: str) -> None:
        inherited = {name: value for name, value in os.environ.items() if name not in ("PYTHONPATH", "VIRTUAL_ENV")}
        self.shell = box.spawn("bash", "-e", cwd=folder, start_new_session=True, env={
            **inherited, "TMPDIR": str(box.folder), "PYTHONUNBUFFERED": "1",
            "no_proxy": f"127.0.0.1,localhost,{os.environ.get('no_proxy', '')}", **variables})
        self._numbers = itertools.count()
        box.callback(self.signal_all, signal.SIGKILL)

    def signal_all(self, which: signal.Signals) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.shell.popen.pid, which)

    def start(self, commands: str) -> str:
        """Does not wait. Returns the text that the shell prints when the commands have succeeded."""
        end = f"end of block {next(self._numbers)};"
        print(f"{{ {commands}\n}} </dev/null; test $? = 0; echo '{end}'", file=self.shell.popen.stdin, flush=True)
        return end

    def paste(self, commands: str, expected: str = "") -> str:
        """Returns the output. It must contain `expected`, in which … matches any text."""
        first_line = len(self.shell.lines)
        self.shell.expect(self.start(commands), timeout=600)
        output = "".join(self.shell.lines[first_line:])
        pattern = re.escape(" ".join(expected.split())).replace("…", ".*")
        assert re.search(pattern, " ".join(output.split())), f"{commands}\n{output}"
        return output
