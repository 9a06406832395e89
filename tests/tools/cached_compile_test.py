#!/usr/bin/env python3
"""Checks that checkouts share compiled objects, and that the cache hides no change and no warning."""
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

LAUNCHER = Path(__file__).resolve().parents[2] / "deploy/cached-compile.sh"
CLANG = shutil.which("clang++-22") or shutil.which("clang++")


class CachedCompileTest(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.environment = {"PATH": os.environ["PATH"], "CCACHE_DIR": str(self.work / "cache")}

    def compile(self, checkout, header, *flags):
        """Compiles as CMake's unity build does, and returns the object, or None after an error."""
        root = self.work / checkout
        (root / "build").mkdir(parents=True)
        (root / "a.h").write_text(header)
        (root / "a.cc").write_text('#include <a.h>\nconst char* File() { return __FILE__; }\n')
        (root / "build/unity.cc").write_text(f'#include "{root}/a.cc"\n')
        done = subprocess.run([LAUNCHER, root, "c++", f"-ffile-prefix-map={root}=.", f"-I{root}", "-g1", "-Wall",
                               *flags, "-MD", "-MF", "a.d", "-o", "a.o", "-c", root / "build/unity.cc"],
                              cwd=root / "build", env=self.environment, capture_output=True, check=False)
        return None if done.returncode else (root / "build/a.o").read_bytes()

    def compile_with_precompiled(self, checkout, header):
        """Uses CMake's two commands for Clang, and returns the object."""
        build = self.work / checkout / "build"
        build.mkdir(parents=True)
        prefix = build / "cmake_pch.hxx"
        prefix.write_text(header)
        (build / "empty.cc").touch()
        (build / "a.cc").write_text("int answer = ANSWER;\n")
        include = ["-Xclang", "-include", "-Xclang", prefix]
        for flags in (["-emit-pch", *include, "-x", "c++-header", "-o", f"{prefix}.pch", "-c", build / "empty.cc"],
                      ["-include-pch", "-Xclang", f"{prefix}.pch", *include, "-o", "a.o", "-c", build / "a.cc"]):
            subprocess.run([LAUNCHER, build.parent, CLANG, "-Xclang", *flags], cwd=build, env=self.environment,
                           check=True)
        return (build / "a.o").read_bytes()

    def misses(self):
        lines = subprocess.check_output(["ccache", "--print-stats"], env=self.environment, text=True).splitlines()
        return int(dict(line.split() for line in lines)["cache_miss"])

    def test_a_strict_build_elsewhere_reuses_the_object_and_depends_on_its_own_files(self):
        first = self.compile("first", "int answer = 1;")
        self.assertEqual(self.compile("other/second", "int answer = 1;", "-Werror"), first)
        self.assertEqual(self.misses(), 1)
        self.assertNotIn(bytes(self.work), first)
        self.assertNotIn("first", (self.work / "other/second/build/a.d").read_text())

    def test_a_changed_header_is_compiled(self):
        self.assertNotEqual(self.compile("first", "int answer = 1;"), self.compile("second", "int answer = 2;"))

    @unittest.skipUnless(CLANG, "needs Clang")
    def test_checkouts_share_an_object_only_if_their_precompiled_headers_are_equal(self):
        first = self.compile_with_precompiled("first", "#define ANSWER 1\n")
        self.assertEqual(self.compile_with_precompiled("other/second", "#define ANSWER 1\n"), first)
        self.assertEqual(self.misses(), 1)
        self.assertNotEqual(self.compile_with_precompiled("third", "#define ANSWER 2\n"), first)

    def test_a_cached_warning_fails_a_strict_build(self):
        self.assertIsNotNone(self.compile("first", "void F() { int unused; }"))
        self.assertIsNone(self.compile("second", "void F() { int unused; }", "-Werror"))
        self.assertEqual(self.misses(), 1)


if __name__ == "__main__":
    unittest.main()
