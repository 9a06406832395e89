"""A client that writes continuously during a test, and verifies that acknowledged writes are present."""

import subprocess
import sys
import threading
import time


class Writer(threading.Thread):
    """Puts entries in sequence, retrying each until it is acknowledged. `environment` has kvorumctl's endpoints."""

    def __init__(self, environment: dict[str, str]) -> None:
        super().__init__(daemon=True)
        self.environment = environment
        self.acknowledged: list[str] = []
        self.failures = 0
        self.may_write = threading.Event()
        self.is_idle = threading.Event()
        self.may_write.set()

    def run(self) -> None:
        while True:
            if not self.may_write.is_set():
                self.is_idle.set()
                self.may_write.wait()
            key = f"written/{len(self.acknowledged):06}"
            put = subprocess.run(["kvorumctl", "--timeout", "5s", "entry", "put", key, "x"], check=False,
                                 env=self.environment, capture_output=True)
            if put.returncode == 0:
                self.acknowledged.append(key)
            else:
                self.failures += 1
            time.sleep(0.05)  # leaves CPU time for the programs under test

    def pause(self) -> None:
        self.may_write.clear()
        self.is_idle.wait()

    def resume(self) -> None:
        self.is_idle.clear()
        self.may_write.set()

    def check(self) -> None:
        """Ends the program if a write that was acknowledged before this call is missing."""
        wanted = set(self.acknowledged)
        stored = subprocess.check_output(["kvorumctl", "--timeout", "30s", "entry", "list", "--prefix", "written/",
                                          "--keys-only", "--limit", "100000"], env=self.environment, text=True)
        missing = sorted(wanted - set(stored.split()))
        print(f"writes: {len(wanted)} acknowledged, {len(missing)} of them missing, {self.failures} failed", flush=True)
        if missing:
            sys.exit(f"they are missing from {missing[0]} to {missing[-1]}")
