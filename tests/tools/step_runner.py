"""Runs builds and checks, and repeats a check only if its script, its sources or its programs have changed.

A build always runs, because its build tool knows best what is out of date. A check is looked up only after its builds
have succeeded, so it can never pass on a stale program.
"""
import contextlib
import fcntl
import hashlib
import os
import subprocess
import sys
import time
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path

from run_ctest import find_skips, report_skips

SKIP_CODE = 77


class StepError(Exception):
    """A problem that the user can correct."""


@dataclass(frozen=True)
class Build:
    name: str
    script: str  # for Bash, which runs it in the root of the checkout and stops at the first error
    needs: tuple["Build", ...] = ()
    # Glob patterns of the files that checks use. Each must match, and one that starts with ! excludes files.
    outputs: tuple[str, ...] = ()


@dataclass(frozen=True)
class Check:
    name: str
    script: str
    needs: tuple[Build, ...] = ()
    # Git pathspecs of the files that the script reads. Without any, the check records no pass and always runs.
    sources: tuple[str, ...] = ()


class Status(StrEnum):
    BUILT = "built"
    PASSED = "passed"
    REUSED = "passed earlier"
    FAILED = "FAILED"
    BLOCKED = "NOT RUN"


@dataclass(frozen=True)
class Outcome:
    status: Status
    seconds: int = 0
    reason: str = ""

    @property
    def ok(self) -> bool:
        return self.status not in (Status.FAILED, Status.BLOCKED)


def git(root: Path, *arguments: str) -> str:
    done = subprocess.run(["git", "-C", root, *arguments], capture_output=True, check=False)
    if done.returncode:
        raise StepError(f"git {arguments[0]} failed: {os.fsdecode(done.stderr).strip()}")
    return os.fsdecode(done.stdout)


def fingerprint(path: Path) -> str:
    """Describes a file by its content and its executable bit, and a link to a directory by its target."""
    if not path.is_file():
        return f"link to {path.readlink()}" if path.is_symlink() else "absent"
    with path.open("rb") as file:
        return f"{hashlib.file_digest(file, 'sha256').hexdigest()} {os.access(path, os.X_OK)}"


class Passes:
    """The passes of a checkout. Each is a file that holds a duration, and is named after the hash of its inputs."""

    def __init__(self, root: Path) -> None:
        self._root = root

    def _outputs(self, build: Build) -> set[str]:
        names: set[str] = set()
        for pattern in build.outputs:
            found = {str(path.relative_to(self._root)) for path in self._root.glob(pattern.removeprefix("!"))
                     if path.is_file()}
            if pattern.startswith("!"):
                names -= found
            elif found:
                names |= found
            else:
                raise StepError(f"the build {build.name} has not produced {pattern}")
        return names

    def key(self, check: Check) -> str:
        """Returns the hash of the check's script and sources, and of the outputs of the builds that it names."""
        listing = git(self._root, "ls-files", "-z", "--cached", "--others", "--exclude-standard", "--error-unmatch",
                      "--", *check.sources)
        names = set(filter(None, listing.split("\0"))).union(*map(self._outputs, check.needs))
        files = [(name, state) for name in sorted(names) if (state := fingerprint(self._root / name)) != "absent"]
        return hashlib.sha256(repr((check.script, files)).encode()).hexdigest()

    def _path(self, check: Check, key: str) -> Path:
        return self._root / "build/nightly/passes" / check.name / key

    def find(self, check: Check, key: str) -> int | None:
        """Returns the duration of the pass in seconds, or None if there is no pass."""
        path = self._path(check, key)
        return int(path.read_text(encoding="ascii")) if path.exists() else None

    def record(self, check: Check, key: str, seconds: int) -> None:
        """Records a pass that began with the inputs `key`, unless they have changed since."""
        if self.key(check) != key:
            raise StepError("its sources or programs changed while it ran")
        path = self._path(check, key)
        path.parent.mkdir(parents=True, exist_ok=True)
        partial = path.with_suffix(".partial")
        partial.write_text(str(seconds), encoding="ascii")
        partial.rename(path)


class Runner:
    """Runs each step at most once, one at a time, and continues after a failure."""

    def __init__(self, root: Path, expected_skips: list[list[str]], allow_skips: bool = False) -> None:
        self._root = root
        self._expected_skips = expected_skips
        self._allow_skips = allow_skips
        self._passes = Passes(root)
        self._logs = root / "build/nightly/logs"
        self._logs.mkdir(parents=True, exist_ok=True)
        self.outcomes: dict[str, Outcome] = {}

    @contextlib.contextmanager
    def exclusive(self) -> Iterator[None]:
        """Keeps out a second run, which would rebuild the programs that this one is testing."""
        with (self._logs.parent / "lock").open("w") as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                raise StepError(f"another run is using {self._root}. Wait for it, or use another checkout.") from None
            yield

    def _execute(self, step: Build | Check) -> None:
        """Runs the step's script, shows and logs its output, and raises StepError if it fails or skips a test."""
        print(f"== {step.name}", flush=True)
        log = self._logs / f"{step.name}.log"
        log.unlink(missing_ok=True)  # a process of a killed run may still write to it
        # With CI=true, run_ctest.py also rejects the skips that ctest's own output does not show.
        environment = os.environ | {"CI": "false" if self._allow_skips else "true"}
        # The output goes through a file, because a pipe would stay open for as long as any process that a test leaks.
        with log.open("ab") as writer, log.open("rb") as reader, subprocess.Popen(
                ["bash", "-euo", "pipefail", "-c", step.script], cwd=self._root, env=environment,
                stdin=subprocess.DEVNULL, stdout=writer, stderr=subprocess.STDOUT) as process:
            code = None
            while code is None:
                with contextlib.suppress(subprocess.TimeoutExpired):
                    code = process.wait(0.5)
                sys.stdout.buffer.write(reader.read())
                sys.stdout.flush()
        is_skipped = code == SKIP_CODE and isinstance(step, Check)
        if code and not is_skipped:
            raise StepError(f"exit code {code}, see {log.relative_to(self._root)}")
        skips = find_skips(log.read_text(encoding="utf-8", errors="replace")) or ["no reason given"] * is_skipped
        if report_skips({step.name: skips}, self._expected_skips) and not self._allow_skips:
            raise StepError("it skipped a test that tests/tools/expected_skips.txt does not list")

    def _attempt(self, step: Build | Check) -> Outcome:
        start = time.monotonic()
        try:
            if isinstance(step, Build) or not step.sources or self._allow_skips:
                self._execute(step)
                return Outcome(Status.BUILT if isinstance(step, Build) else Status.PASSED, seconds_since(start))
            key = self._passes.key(step)
            if (seconds := self._passes.find(step, key)) is not None:
                return Outcome(Status.REUSED, seconds)
            self._execute(step)
            self._passes.record(step, key, seconds_since(start))
            return Outcome(Status.PASSED, seconds_since(start))
        except StepError as error:
            return Outcome(Status.FAILED, seconds_since(start), str(error))

    def _finish(self, name: str, outcome: Outcome) -> None:
        self.outcomes[name] = outcome
        print("==", describe(name, outcome), flush=True)

    def run(self, step: Build | Check) -> bool:
        """Runs the step after the builds that it needs, and returns whether it has succeeded."""
        if step.name not in self.outcomes:
            broken = next((build for build in step.needs if not self.run(build)), None)
            self._finish(step.name, Outcome(Status.BLOCKED, 0, f"it needs {broken.name}") if broken
                         else self._attempt(step))
        return self.outcomes[step.name].ok

    def _require_passes(self, checks: Sequence[Check]) -> str:
        commit = git(self._root, "rev-parse", "HEAD").strip()
        # The builds run again, because a source file may have changed since they ran.
        again = Runner(self._root, self._expected_skips)
        if broken := next((build for check in checks for build in check.needs if not again.run(build)), None):
            raise StepError(f"the build {broken.name} has failed")
        if missing := [check.name for check in checks if self._passes.find(check, self._passes.key(check)) is None]:
            raise StepError(f"no pass for the current files: {', '.join(missing)}. Run this again.")
        if git(self._root, "status", "--porcelain", "--untracked-files=normal"):
            raise StepError("the checkout has uncommitted changes. Commit them, and run this again.")
        if git(self._root, "rev-parse", "HEAD").strip() != commit:
            raise StepError("another commit was checked out meanwhile. Run this again.")
        return commit

    def verify(self, checks: Sequence[Check]) -> bool:
        """Runs the last step of a release, which requires that each check has a pass for the checked-out commit."""
        start = time.monotonic()
        try:
            if not all(outcome.ok for outcome in self.outcomes.values()):
                outcome = Outcome(Status.BLOCKED, 0, "it needs all other steps")
            else:
                commit = self._require_passes(checks)
                outcome = Outcome(Status.PASSED, seconds_since(start), f"all passes belong to {commit}")
        except StepError as error:
            outcome = Outcome(Status.FAILED, seconds_since(start), str(error))
        self._finish("verify", outcome)
        return outcome.ok

    def summary(self) -> Iterable[str]:
        width = max(map(len, self.outcomes), default=0)
        yield from (describe(name.ljust(width), outcome) for name, outcome in self.outcomes.items())
        reused = sum(outcome.seconds for outcome in self.outcomes.values() if outcome.status is Status.REUSED)
        spent = sum(outcome.seconds for outcome in self.outcomes.values()) - reused
        yield f"Total: {clock(spent)}" + (f", and {clock(reused)} in earlier runs" if reused else "")


def seconds_since(start: float) -> int:
    return round(time.monotonic() - start)


def clock(seconds: int) -> str:
    return f"{seconds // 3600}:{seconds // 60 % 60:02}:{seconds % 60:02}"


def describe(name: str, outcome: Outcome) -> str:
    return f"{name}  {clock(outcome.seconds)}  {outcome.status}" + (f": {outcome.reason}" if outcome.reason else "")
