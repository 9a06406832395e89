#!/usr/bin/env python3
"""Checks that lint.py reports each kind of flaw, and accepts valid files."""

import contextlib
import io
import os
import pathlib
import shutil
import tempfile
import unittest
from unittest import mock

import lint

FILES = {  # name: (text, expected finding)
    "sound.cc": ("int Half(int number) { return number / 2; }\n", ""),
    "name.cc": ("int Twice(int Number) { return 2 * Number; }\n", "readability-identifier-naming"),
    "size.cc": ("void Wait() {\n" + "  ;\n" * 61 + "}\n", "readability-function-size"),
    "warning.cc": ("int Third(int) {}\n", "clang-diagnostic-return-type"),
    "format.cc": ("int  Same(int number) { return number; }\n", "clang-format-violations"),
    "sound.sh": ("#!/bin/sh\nhalf() {\n    echo $(($1 / 2))\n}\nhalf 4\n", ""),
    "unquoted.sh": ("#!/bin/sh\necho $1\n", "line 2"),
    "size.sh": ("#!/bin/sh\nlong() {\n" + "    :\n" * 61 + "}\nlong\n", "long has 62 lines"),
    "valid-script": ('#!/usr/bin/env bash\necho "$1"\n', ""),
    "unquoted-script": ("#!/usr/bin/env bash\necho $1\n", "line 2"),
    "valid.go": ("package main\n\nfunc main() {}\n", ""),
    "format.go": ("package main\n\nfunc  main() {}\n", "orig"),
    "vet.go": ('package main\n\nimport "fmt"\n\nfunc main() { fmt.Printf("%d", "") }\n', "of wrong type"),
    "unused.go": ("package main\n\nfunc main() {}\nfunc idle() {}\n", "U1000"),
    "module/go.mod": ("module example\n\ngo 1.27\n", ""),
    "module/broken.go": ("package main\n\nfunc main() { missing() }\n", "undefined: missing"),
    "valid.js": ("export const half = (number) => number / 2;\n", ""),
    "undefined.js": ("console.log(missing);\n", "no-undef"),
    "unused.mjs": ("import fs from 'node:fs';\n", "no-unused-vars"),
    "valid.ts": ("export const half = (value: number): number => value / 2;\n", ""),
    "loose.ts": ("export const isOne = (value: number): boolean => value == 1;\n", "eqeqeq"),
    "size.js": ("export function long() {\n" + "  console.log();\n" * 61 + "}\n", "max-lines-per-function"),
    "Sound.java": ("record Sound(int number) {}\n", ""),
    "Unused.java": ("import java.util.List;\n\nclass Unused {}\n", "UnusedImports"),
    "sound.py": ("def half(number: int) -> int:\n    return number // 2\n", ""),
    "unused.py": ("import os\n", "F401"),
    "untyped.py": ("def half(number):\n    return number // 2\n", "no-untyped-def"),
    "size.py": ("def late() -> None:\n" + "    print()\n" * 61, "late has 61 lines"),
    "file.py": ("print()\n" * 501, "has 501 lines"),
}


class LintTest(unittest.TestCase):
    def test_complains_of_each_flaw_and_of_nothing_sound(self) -> None:
        with tempfile.TemporaryDirectory() as name:
            folder = pathlib.Path(name)
            (folder / "compile_commands.json").write_text("[]")
            (folder / "module").mkdir()
            for file, (text, _) in FILES.items():
                (folder / file).write_text(text)
            complaints = "\n".join(lint.check([str(folder / file) for file in FILES], folder))
        for file, (_, expected) in FILES.items():
            with self.subTest(file):
                if expected:
                    self.assertRegex(complaints, f"{os.path.basename(file)}.*{expected}")
                else:
                    self.assertNotIn(file, complaints)

    def test_selects_new_files_of_every_language(self) -> None:
        files = set(lint.new_files())
        self.assertLessEqual({".ci/run", "deploy/debian/postinst", "server/admin/files/page.js",
                              "client/examples/node/broker.ts", "tests/page/page_test.mjs",
                              "tests/bench/kafka/fleet/main.go"}, files)
        older = (lint.ROOT / "tests/tools/older_than_lint.txt").read_text().split()
        self.assertFalse(files & {"LICENSE", "deploy/Dockerfile", "client/go/kvorumv1/raft.pb.go", *older})


class CacheTest(unittest.TestCase):
    SOURCES = {"a.h": "inline int Half(int number) { return number / 2; }\n",
               "unlinted.inc": "#define BODY return 1;\n",
               "b.cc": '#include "unlinted.inc"\nint One() { BODY }\n'}

    def setUp(self):
        self.work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.dict(os.environ, XDG_CACHE_HOME=str(self.work)))
        self.assertEqual(self.lint_new_checkout(), "clang-tidy: 0 of 1 units were in the cache\n")

    def lint_new_checkout(self, changes=(), flags=""):
        root = pathlib.Path(tempfile.mkdtemp(prefix="a clone ", dir=self.work))
        shutil.copy(lint.ROOT / ".clang-tidy", root)
        (root / "compile_commands.json").write_text(f"""[{{"command": "c++ '-I{root}' {flags}"}}]""")
        for file, text in (self.SOURCES | dict(changes)).items():
            (root / file).write_text(text)
        with mock.patch.object(lint, "ROOT", root), contextlib.redirect_stdout(io.StringIO()) as output:
            return "".join(lint.check(["a.h", "b.cc"], root, "clang-format")) + output.getvalue()

    def test_another_checkout_reuses_a_pass(self):
        self.assertEqual(self.lint_new_checkout(), "clang-tidy: 1 of 1 units were in the cache\n")

    def test_an_error_in_a_header_fails_every_time(self):
        for _ in range(2):
            self.assertIn("identifier-naming", self.lint_new_checkout({"a.h": "int Half(int Number);\n"}))

    def test_included_files_flags_and_configuration_are_part_of_the_key(self):
        self.assertIn("return-type", self.lint_new_checkout({"unlinted.inc": "#define BODY\n"}))
        self.assertIn("clang-diagnostic-error", self.lint_new_checkout(flags="-Dnumber=1"))
        stricter = (lint.ROOT / ".clang-tidy").read_text().replace("lower_case", "UPPER_CASE")
        self.assertIn("identifier-naming", self.lint_new_checkout({".clang-tidy": stricter}))


if __name__ == "__main__":
    unittest.main()
