#!/usr/bin/env python3
"""Checks that lint.py reports each kind of flaw, and accepts valid files."""

import pathlib
import tempfile
import unittest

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
            for file, (text, _) in FILES.items():
                (folder / file).write_text(text)
            complaints = "\n".join(lint.check([str(folder / file) for file in FILES], folder))
        for file, (_, expected) in FILES.items():
            with self.subTest(file):
                if expected:
                    self.assertRegex(complaints, f"{file}.*{expected}")
                else:
                    self.assertNotIn(file, complaints)


if __name__ == "__main__":
    unittest.main()
