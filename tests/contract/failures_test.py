#!/usr/bin/env python3
"""Checks one client library against failures.txt. Usage: failures_test.py BIN_DIR cpp|python|java|go

The library's driver reads lines of the form "OPERATION ENDPOINTS SECONDS", and runs each on its own thread with a new
client. SECONDS is the session's TTL, the lease, and Go's timeout. The driver repeats a call until it fails. When the
operation has ended, it prints "ENDPOINTS fail ERROR", or "ENDPOINTS unknown ERROR" if a write may have been executed,
or "ENDPOINTS absent" if the library lacks the operation.
"""
import contextlib
import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from failure_table import Case, expected_outcomes
from harness import TOP, Process, Sandbox, run, wait_for
from scripted_controller import MESSAGE, ScriptedController

HERE = Path(__file__).resolve().parent
WARNINGS = {"lock": "cannot request the lock", "watch": "cannot follow the metadata", "lease": "cannot renew the lease"}


def start_driver(sandbox: Sandbox, bin_dir: Path, library: str) -> Process:
    if library == "python":
        return sandbox.spawn(HERE / "failure_driver.py", env={**os.environ, "PYTHONPATH": str(TOP / "client/python")})
    if library == "java":
        classpath = (bin_dir.parent / "tests/java/maven/classpath").read_text(encoding="utf-8").strip()
        run("javac", "-J-XX:TieredStopAtLevel=1", "-cp", classpath, "-d", sandbox.folder, HERE / "FailureDriver.java")
        return sandbox.spawn("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp",
                             f"{classpath}:{sandbox.folder}", "FailureDriver")
    return sandbox.spawn(bin_dir / {"cpp": "failure_driver", "go": "go_failure_driver"}[library])


def waits_for_a_timer(case: Case) -> bool:
    return case.operation == "session" or case.status.endswith("*")


class Observer:
    """Runs cases through one driver. Thread-safe."""

    def __init__(self, driver: Process) -> None:
        self._driver = driver
        self._lock = threading.Lock()

    def outcome_of(self, case: Case) -> str:
        def has_warned() -> bool:
            return bool(self._driver.find(WARNINGS[case.operation]))

        # A session is renewed after a third of its TTL. Go warns about a lock only after the client's timeout.
        seconds = {"session": 15, "lock": 1}.get(case.operation, 120) if waits_for_a_timer(case) else 120
        with contextlib.closing(ScriptedController(case, has_warned)) as controller:
            result = self.run(case.operation, controller.endpoints, seconds)
        if controller.reaction:
            return controller.reaction
        is_explained = controller.has_failed and (MESSAGE in result or case.operation == "session")
        return result.split()[0] if is_explained or result.startswith("absent") else f"the unexpected result: {result}"

    def run(self, operation: str, endpoints: str, seconds: int) -> str:
        """Returns the driver's result. Concurrent operations need different endpoints."""
        with self._lock:
            start = len(self._driver.lines)  # an earlier case may have had the same port
            print(operation, endpoints, seconds, file=self._driver.popen.stdin, flush=True)

        def find_result() -> str | None:
            assert self._driver.is_running(), f"the driver has exited:\n{self._driver}"
            lines = (line.partition(" ") for line in self._driver.lines[start:])
            return next((result.strip() for address, _, result in lines if address == endpoints), None)

        return wait_for(find_result, f"the end of {operation}")


def main() -> None:
    bin_dir, library = Path(sys.argv[1]), sys.argv[2]
    expected = expected_outcomes(library)
    found: dict[Case, str] = {}
    with Sandbox() as sandbox:
        observer = Observer(start_driver(sandbox, bin_dir, library))
        for are_waiting, concurrency in ((False, 12), (True, len(expected))):
            cases = [case for case in expected if waits_for_a_timer(case) == are_waiting]
            with ThreadPoolExecutor(concurrency) as pool:
                found.update(zip(cases, pool.map(observer.outcome_of, cases), strict=True))
    wrong = [case for case in expected if found[case] != expected[case]]
    for case in wrong:
        print(f"{case}: expected {expected[case]}, found {found[case]}")
    print(f"{library}: {len(expected) - len(wrong)} of {len(expected)} cases agree with failures.txt")
    sys.exit(bool(wrong))


if __name__ == "__main__":
    main()
