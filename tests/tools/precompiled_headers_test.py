#!/usr/bin/env python3
"""Checks that an existing build tree with a precompiled header still builds after a package upgrade."""
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

MODULE = Path(__file__).resolve().parents[2] / "deploy/cmake/precompiled_headers.cmake"
CLANG = shutil.which("clang++-22") or shutil.which("clang++")
PROJECT = f"""
cmake_minimum_required(VERSION 4.4)
project(example CXX)
foreach(library kvorum_protos kvorum_flags fmt::fmt absl::statusor)
  add_library(${{library}} INTERFACE IMPORTED)
endforeach()
include("{MODULE}")
set(KVORUM_SHARED_HEADERS library.h)
kvorum_precompile(precompiled)
add_executable(program program.cc)
kvorum_use_precompiled(program)
"""


@unittest.skipUnless(CLANG, "needs Clang")
class PrecompiledHeadersTest(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.work / "include").mkdir()
        (self.work / "CMakeLists.txt").write_text(PROJECT)

    def install_library(self, version):
        """Gives the header a modification time in the past, as a package manager does."""
        header = self.work / "include/library.h"
        header.write_text(f"#define VERSION {version}\n")
        os.utime(header, (version, version))

    def build_and_run(self):
        """Compiles the program again, and returns the version of the library that it contains."""
        (self.work / "program.cc").write_text("int main() { return VERSION; }\n")
        environment = {"PATH": os.environ["PATH"], "CXX": CLANG, "CPLUS_INCLUDE_PATH": str(self.work / "include")}
        for arguments in (["-G", "Ninja", "-B", "build", "-DKVORUM_PRECOMPILE=ON"], ["--build", "build"]):
            subprocess.run(["cmake", *arguments], cwd=self.work, env=environment, check=True)
        return subprocess.call(self.work / "build/program")

    def test_the_header_is_rebuilt_only_after_an_upgrade(self):
        self.install_library(1)
        self.assertEqual(self.build_and_run(), 1)
        [precompiled] = self.work.rglob("*.pch")
        built_at = precompiled.stat().st_mtime_ns
        self.assertEqual(self.build_and_run(), 1)
        self.assertEqual(precompiled.stat().st_mtime_ns, built_at)
        self.install_library(2)
        self.assertEqual(self.build_and_run(), 2)


if __name__ == "__main__":
    unittest.main()
