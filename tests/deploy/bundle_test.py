#!/usr/bin/env python3
"""Checks deploy/bundle.py with the programs of this build, and the errors of the scripts around it.

Usage: bundle_test.py BIN_DIR BundleTest {OptimizedTest | UnoptimizedTest}
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

DEPLOY = Path(__file__).resolve().parents[2] / "deploy"
PROGRAMS = Path(sys.argv.pop(1)).resolve()


def run(*command, **environment):
    return subprocess.run(command, env={**os.environ, **environment}, text=True, check=False, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT)


class Case(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()

    def assert_fails(self, result, text):
        self.assertNotEqual(result.returncode, 0, result.stdout)
        self.assertIn(text, result.stdout)


class OptimizedTest(Case):
    def test_a_moved_bundle_loads_only_its_own_libraries_and_glibc(self):
        for source, target in ((PROGRAMS, "first"), (self.work / "first/bin", "second")):
            result = run(DEPLOY / "bundle.py", source, self.work / target)
            self.assertEqual(result.returncode, 0, result.stdout)
        shutil.rmtree(self.work / "first")
        tree = (self.work / "second").rename(self.work / "with a space")
        (self.work / "libssl.so.3").write_text("The user's LD_LIBRARY_PATH must not replace a bundled library.")
        for program in (tree / "bin").iterdir():
            loaded = dict(re.findall(r"(\S+) => (.*)", run("ldd", program, LD_LIBRARY_PATH=str(self.work)).stdout))
            self.assertIn("libssl.so.3", loaded)
            outside = {name.split(".")[0] for name, path in loaded.items() if not path.startswith(str(tree))}
            self.assertLessEqual(outside, {"libc", "libm", "libdl", "libpthread", "librt", "libresolv"})
        (self.work / "link").symlink_to(tree / "bin/kvorumctl")
        self.assertEqual(run(self.work / "link", "tls", "dev-certificates", self.work / "certificates").returncode, 0)
        for library in ("grpc", "rocksdb", "ssl", "cli11"):
            self.assertTrue(list(tree.glob(f"licenses/*{library}*/*")), f"{library} has no licence")


class UnoptimizedTest(Case):
    def test_the_programs_are_rejected(self):
        self.assert_fails(run(DEPLOY / "bundle.py", PROGRAMS, self.work / "new"), "are not optimized")
        self.assertEqual(list(self.work.iterdir()), [])


class BundleTest(Case):
    def test_bad_arguments_change_nothing(self):
        self.assert_fails(run(DEPLOY / "bundle.py", self.work, self.work / "new"), "lacks kvorumd")
        self.assert_fails(run(DEPLOY / "bundle.py", PROGRAMS, self.work), "exists already")
        self.assertEqual(list(self.work.iterdir()), [])

    def test_conda_sh_says_what_to_install(self):
        for folder in ("deploy", "tools"):
            (self.work / folder).mkdir()
        script = shutil.copy(DEPLOY / "conda.sh", self.work / "deploy")
        for tool in ("bash", "dirname", "realpath", "uname"):
            (self.work / "tools" / tool).symlink_to(shutil.which(tool))
        result = run(script, "true", PATH=str(self.work / "tools"), KVORUM_CONDA_PREFIX="", MAMBA_EXE="", CONDA_EXE="")
        self.assert_fails(result, "Install micromamba")
        self.assert_fails(run(script, "true", KVORUM_CONDA_PREFIX=str(self.work)), "is not an environment")
        self.assertFalse((self.work / "build").exists())

    def fake_tool(self, name: str, command: str) -> str:
        """Returns a PATH in which `name` runs a shell command."""
        (self.work / name).write_text(f"#!/bin/sh\n{command}\n")
        (self.work / name).chmod(0o755)
        return f"{self.work}:{os.environ['PATH']}"

    def test_macos_users_are_sent_to_compose(self) -> None:
        path = self.fake_tool("uname", '[ "$1" = -s ] && echo Darwin || echo Darwin arm64')
        for command in ([DEPLOY / "conda.sh", "true"], [DEPLOY / "build.sh", "quick"]):
            self.assert_fails(run(*command, PATH=path), "use Docker Compose")

    def test_conda_sh_asks_for_the_compiler_of_this_machine(self) -> None:
        deploy = shutil.copytree(DEPLOY, self.work / "deploy")
        self.fake_tool("uname", "echo Linux aarch64")
        path = self.fake_tool("micromamba", 'echo "$@"; exit 1')
        self.assert_fails(run(deploy / "conda.sh", "true", PATH=path, KVORUM_CONDA_PREFIX=""), "gxx_linux-aarch64=")


if __name__ == "__main__":
    unittest.main()
