#!/usr/bin/env python3
"""kvorumctl writes through links, pipes and devices or refuses them, and reads backups from pipes."""
import bz2
import gzip
import lzma
import os
import select
import socket
import stat
import subprocess
import tarfile
import unittest
import zipfile
from pathlib import Path

from harness import Quorum
from shell_case import BIN, ShellCase

WRITERS = ("backup save", "bundle")


class FilesTest(ShellCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for number in range(20):  # more than a pipe holds, and several pieces of a download
            cls.quorum.ctl("entry", "put", f"k{number}", "x" * 60_000)
        cls.quorum.ctl("backup", "save", "good.backup")

    def assert_complete(self, writer, path):
        if writer == "bundle":
            self.assertRegex(Path(path).read_text(encoding="utf-8"), r"(?s)\A==== kvorumctl status.*: log\n.*\n\n\Z")
        else:
            self.assertIn("20 entries", self.ctl(f"backup check {path}"))

    def test_a_link_stays_and_its_target_is_written(self):
        self.sh("mkdir -p links store; ln -s ../store/target links/second; ln -s links/second first")
        for writer in WRITERS:  # the first finds a dangling link, and the second an existing file
            self.ctl(f"{writer} first")
            self.assertTrue(Path("first").is_symlink() and Path("links/second").is_symlink())
            self.assert_complete(writer, "store/target")
            self.assertEqual(stat.S_IMODE(os.stat("store/target").st_mode), 0o600)
            self.assertEqual(os.listdir("store"), ["target"])

    def test_a_link_to_the_contexts_file_stays(self):
        self.ctl("context set one --endpoints localhost:1")
        contexts = next(Path(".config").rglob("*.json"))
        self.sh(f"mv {contexts} dotfile; ln -s $PWD/dotfile {contexts}")
        self.ctl("context set second --endpoints localhost:2")
        self.assertTrue(contexts.is_symlink())
        self.assertIn("second", Path("dotfile").read_text(encoding="utf-8"))
        self.sh(f"rm {contexts}")

    def test_a_pipe_stays_and_its_reader_gets_everything(self):
        os.mkfifo("pipe")
        for writer in WRITERS:
            self.sh(f"timeout 60 cat pipe >received & kvorumctl {writer} pipe; wait $!")
            self.assertTrue(Path("pipe").is_fifo())
            self.assert_complete(writer, "received")

    def test_descriptors_receive_the_file_and_no_summary(self):
        for writer in WRITERS:
            for line in ("/dev/fd/1 | cat >out", "/dev/fd/1 >out", "/dev/fd/3 3>&1 >/dev/null | cat >out",
                         "/dev/fd/3 3>held; cat <&4 >out"):
                self.sh(f"rm -f out; : >held; exec 4<held; kvorumctl {writer} {line}")
                self.assert_complete(writer, "out")

    def test_a_failed_write_to_a_device_is_reported(self):
        for writer in WRITERS:
            self.assertIn("No space left", self.ctl(f"{writer} /dev/fd/3 3>/dev/full", 1))
        self.assertNotIn("saved", self.ctl("backup save - >/dev/full", 1))

    def test_other_targets_are_refused_and_stay(self):
        self.sh("mkdir directory; ln -s loop loop; mkfifo blocked.part")
        self.enterContext(socket.socket(socket.AF_UNIX)).bind("socket")
        for writer in WRITERS:
            for name, message in (("directory", "is a directory"), ("socket", "is a socket"),
                                  ("loop", "symbolic links"), ("blocked", "temporary file")):
                self.assertIn(message, self.ctl(f"{writer} {name}", 1))
        self.assertTrue(Path("socket").is_socket() and Path("loop").is_symlink() and Path("blocked.part").is_fifo())

    def test_a_terminal_is_refused(self):
        screen, terminal = os.openpty()
        self.addCleanup(os.close, screen)
        self.addCleanup(os.close, terminal)
        name = os.ttyname(terminal)
        for words in (f"- >{name}", f"/dev/fd/1 >{name}", name, f"-o yaml - >{name}"):
            self.assertIn("terminal", self.ctl(f"backup save {words}", 2))
        self.assertEqual(select.select([screen], [], [], 0)[0], [])
        self.assertIn("terminal", self.ctl(f"backup check - <{name}", 1))

    def test_a_reader_may_pause_for_longer_than_the_timeout(self):
        with subprocess.Popen(["kvorumctl", "--timeout", "3s", "backup", "save", "-"], stdout=subprocess.PIPE) as save:
            first = save.stdout.read(1)
            self.assertRaises(subprocess.TimeoutExpired, save.wait, 4)
            Path("paused").write_bytes(first + save.stdout.read())
        self.assertEqual(save.returncode, 0)
        self.assert_complete("backup save", "paused")

    def test_compressed_backups_are_named(self):
        good = Path("good.backup").read_bytes()
        for program, module in (("gzip", gzip), ("bzip2", bz2), ("xz", lzma)):
            Path("packed").write_bytes(module.compress(good))
            for command in ("backup check", "cluster init --from-backup"):
                self.assertIn(f"`{program} -dc`", self.ctl(f"{command} packed", 1))
        with zipfile.ZipFile("zip", "w") as archive:
            archive.write("good.backup")
        with tarfile.open("tar", "w") as archive:
            archive.add("good.backup")
        for name in ("zip", "tar"):
            self.assertIn(f"{name} archive", self.ctl(f"backup check {name}", 1))

    def test_a_restore_reads_pipes(self):
        self.sh("gzip -k good.backup")
        for line in ("gzip -dc good.backup.gz | kvorumctl {} -", "kvorumctl {} <(cat good.backup)"):
            with Quorum(BIN, 3) as other:
                other.wipe()
                for node in other.addresses:
                    other.start(node)
                self.sh(line.format(f"--endpoints {other.endpoints} cluster init --from-backup"))
                self.assertEqual(len(other.ctl("entry", "list")["entries"]), 20)


if __name__ == "__main__":
    unittest.main()
