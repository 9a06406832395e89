#!/usr/bin/env python3
"""Runs deploy/apt.sh with the real apt-get on an empty package database, while this process holds a lock."""
import fcntl
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

APT = Path(__file__).resolve().parents[2] / "deploy/apt.sh"


@unittest.skipUnless(shutil.which("apt-get"), "no apt-get")
class AptLockTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ("etc/apt/apt.conf.d", "etc/apt/preferences.d", "etc/apt/sources.list.d", "var/lib/dpkg",
                       "var/lib/apt/lists/partial", "var/cache/apt/archives/partial"):
            (self.root / folder).mkdir(parents=True)
        status = self.root / "var/lib/dpkg/status"
        status.touch()
        (self.root / "apt.conf").write_text(f'Dir "{self.root}";\nDir::State::status "{status}";\n', encoding="utf-8")

    def start(self, *arguments: str) -> subprocess.Popen[str]:
        environment = os.environ | {"APT_CONFIG": str(self.root / "apt.conf")}
        process = self.enterContext(subprocess.Popen([APT, "-qq", *arguments], env=environment, text=True,
                                                     stderr=subprocess.PIPE))
        self.addCleanup(process.kill)
        return process

    def test_waits_for_each_lock(self) -> None:
        for lock, command in (("var/lib/apt/lists/lock", "update"), ("var/lib/dpkg/lock-frontend", "check"),
                              ("var/cache/apt/archives/lock", "install")):
            with self.subTest(lock):
                with (self.root / lock).open("w") as held:
                    fcntl.lockf(held, fcntl.LOCK_EX)
                    process = self.start(command)
                    self.assertRegex(process.stderr.readline(), f"^Waiting .*{self.root / lock}")
                self.assertEqual(process.wait(), 0, process.stderr.read())

    def test_another_error_is_not_retried(self) -> None:
        process = self.start("install", "absent")
        self.assertIn("Unable to locate package absent", process.communicate(timeout=120)[1])
        self.assertEqual(process.returncode, 100)


if __name__ == "__main__":
    unittest.main()
