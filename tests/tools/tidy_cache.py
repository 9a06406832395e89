"""Remembers the units that passed clang-tidy, for all checkouts of this user.

A pass is an empty file. Its name is a hash of the tool's version, the configuration, the command, and the contents of
the unit and of every file that it includes. Failures are not stored. The cache can be deleted at any time.
"""
import functools
import hashlib
import os
import shlex
import shutil
import subprocess
from pathlib import Path


@functools.cache
def version_of(tool: str) -> str:
    """Includes the size and date of the program, because a distribution's patches do not change the version."""
    program = Path(shutil.which(tool) or tool).stat()
    return f"{subprocess.check_output([tool, '--version'], text=True)} {program.st_size} {program.st_mtime}"


class TidyCache:
    """Serves one lint run, and reads each file once."""

    def __init__(self, root: Path, scratch: Path) -> None:
        self._root, self._scratch = root, scratch
        self._directory = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "kvorum/clang-tidy"
        self._digests: dict[str, str] = {}
        self.lookups: list[bool] = []  # true for each hit

    def _digest(self, file: str) -> str:
        return hashlib.sha256((self._root / file).read_bytes()).hexdigest()

    def inputs(self, command: list[str]) -> dict[str, str]:
        """Returns the digests of the files that `clang-tidy ... UNIT -- FLAGS` reads, or nothing if one is missing."""
        separator = command.index("--")
        # clang-tidy defines __clang_analyzer__, which can select other headers.
        scan = subprocess.run([command[0].replace("-tidy", "++"), "-M", "-D__clang_analyzer__", command[separator - 1],
                               *command[separator + 1:]], cwd=self._root, capture_output=True, text=True, check=False)
        if scan.returncode:
            return {}
        rule = shlex.shlex(scan.stdout.replace("\\\n", " ").replace("$$", "$"), posix=True)
        rule.whitespace_split, rule.quotes, rule.commenters = True, "", ""
        files = [".clang-tidy", *list(rule)[1:]]
        for file in files:
            if file not in self._digests:
                self._digests[file] = self._digest(file)
        return {file: self._digests[file] for file in files}

    def _entry(self, command: list[str], inputs: dict[str, str]) -> Path:
        key = "\n".join([version_of(command[0]), *command, *map(" ".join, inputs.items())])
        key = key.replace(str(self._scratch), "SCRATCH").replace(str(self._root), "ROOT")
        return self._directory / hashlib.sha256(key.encode()).hexdigest()

    def has_pass(self, command: list[str], inputs: dict[str, str]) -> bool:
        found = self._entry(command, inputs).exists()
        self.lookups.append(found)
        return found

    def store_pass(self, command: list[str], inputs: dict[str, str]) -> None:
        """Stores nothing if a file was edited while clang-tidy ran."""
        if inputs and all(self._digest(file) == digest for file, digest in inputs.items()):
            self._directory.mkdir(parents=True, exist_ok=True)
            self._entry(command, inputs).touch()
