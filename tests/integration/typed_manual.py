"""Runs the shell blocks of a documentation page and compares their output with the page.

Each ```sh block is run command by command, where a subshell is one command; ```bash blocks are not run. A ```text
block that follows lists lines that the output must contain in that order, where … matches anything. A command that is
expected to fail has a comment such as `# exit code 8`.
"""

import dataclasses
import fcntl
import os
import re
import signal
import socket
import struct
import subprocess
import sys
import threading
import time

from harness import TOP as TOP

MARK = "this command ended with"
# The only variables that programs under test inherit from the test's environment.
SANITIZERS = {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS") or name == "LD_PRELOAD"}
LONGEST_COMMAND_S = 150
SKIPPED = 77


@dataclasses.dataclass
class Block:
    commands: list[str]
    prints: list[str]


def enter_namespaces() -> None:
    """Re-executes the program in new network and PID namespaces, which are removed when it exits."""
    unshare = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
    if "--inside" not in sys.argv:
        if subprocess.run([*unshare, "true"], check=False).returncode != 0:
            print("skipped: this test needs root to create network, mount and PID namespaces")
            sys.exit(SKIPPED)
        os.execvp("unshare", [*unshare, sys.executable, *sys.argv, "--inside"])
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as any_socket:
        up, set_flags = 1, 0x8914  # IFF_UP, SIOCSIFFLAGS: loopback is down in a new network
        fcntl.ioctl(any_socket, set_flags, struct.pack("16sh14x", b"lo", up))


def split_commands(text: str) -> list[str]:
    """Splits a block into commands. A loop or a function counts as one command."""
    commands, begun = [], ""
    for line in text.splitlines(keepends=True):
        begun += line
        is_whole = subprocess.run(["bash", "-n"], input=begun, text=True, check=False, stderr=subprocess.DEVNULL)
        if is_whole.returncode == 0 and not begun.endswith("\\\n"):
            commands.append(begun.rstrip())
            begun = ""
    if begun:
        sys.exit(f"this is no whole command: {begun}")
    return [command for command in commands if command]


def read_blocks(text: str) -> list[Block]:
    blocks: list[Block] = []
    for language, body in re.findall(r"^ *```(\w*)\n(.*?)^ *```$", text, re.MULTILINE | re.DOTALL):
        if language == "sh":
            blocks.append(Block(split_commands(body), []))
        elif language == "text":
            blocks[-1].prints = body.splitlines()
    return blocks


def missing_line(expected: list[str], output: str) -> str:
    """Returns the first expected line that is missing from the output, or an empty string."""
    lines = (" ".join(line.split()) for line in output.splitlines())
    for wanted in expected:
        pattern = re.compile(re.escape(" ".join(wanted.split())).replace("…", ".*"))
        if not any(pattern.fullmatch(line) for line in lines):
            return wanted
    return ""


class Shell:
    """Runs one command after the other in the same bash."""

    def __init__(self, home: str, path: str) -> None:
        self.bash = subprocess.Popen(["bash"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                     stderr=subprocess.STDOUT, env=SANITIZERS | {"HOME": home, "PATH": path}, cwd=home,
                                     start_new_session=True)

    def run(self, command: str) -> tuple[str, int]:
        """Returns the command's output and exit code."""
        assert self.bash.stdin is not None and self.bash.stdout is not None
        limit = threading.Timer(LONGEST_COMMAND_S, os.killpg, (self.bash.pid, signal.SIGKILL))
        limit.start()
        self.bash.stdin.write(f"{command}\ncode=$?; echo; echo {MARK} $code\n")
        self.bash.stdin.flush()
        output = ""
        for line in self.bash.stdout:
            if line.startswith(MARK):
                limit.cancel()
                return output.removesuffix("\n"), int(line.split()[-1])
            output += line
        limit.cancel()
        sys.exit(f"the shell ended, or more than {LONGEST_COMMAND_S} s passed, in: {command}\n{output}")

    def type_command(self, command: str, patience_s: float = 0) -> str:
        """Runs a command and checks its exit code. Retries for `patience_s`, as controllers can be starting."""
        said = re.search(r"# exit code (\d+)", command)
        wanted = int(said[1]) if said else 0
        end = time.monotonic() + patience_s
        while True:
            output, code = self.run(command)
            if code == wanted or time.monotonic() > end:
                break
        print(f"$ {command}\n{output}", end="", flush=True)
        if code != wanted:
            sys.exit(f"exit code {code}, not {wanted}: {command}")
        return output

    def type_block(self, block: Block) -> None:
        output = "".join(self.type_command(command) for command in block.commands)
        if missing := missing_line(block.prints, output):
            sys.exit(f"the manual says that this is printed: {missing}")


def read_file(path: str) -> str:
    return (TOP / path).read_text(encoding="utf-8")


def read_runbooks(page: str, folder: str = "docs/operations") -> dict[str, list[Block]]:
    """Returns the blocks of a page, by second-level heading. Omits sections without blocks."""
    introduction, *sections = read_file(f"{folder}/{page}.md").split("\n## ")
    if read_blocks(introduction):
        sys.exit(f"{page}: no test runs an sh block above the first section")
    return {section.splitlines()[0]: blocks for section in sections if (blocks := read_blocks(section))}
