#!/usr/bin/env python3
"""Installs the Python client with pip offline, and uses it without its sources or protoc.

Usage: python_package_test.py BIN_DIR
"""
import re
import shutil
import sys
import sysconfig
import unittest
from pathlib import Path

from harness import TOP, Quorum, run

BIN = Path(sys.argv.pop(1))
PAGE = (TOP / "docs/development/python.md").read_text(encoding="utf-8")
EXAMPLES = re.findall(r"```python\n(.*?)```", PAGE, re.DOTALL)
# mypy --strict reports every unnecessary `type: ignore`.
MISTAKES = """
import kvorum
from kvorum import v1
kvorum.Client().put_entry(v1.PutEntryRequest(value="text"))  # type: ignore[arg-type]
text: str = kvorum.Client().put_entry(v1.PutEntryRequest()).version  # type: ignore[assignment]
kvorum.AsyncClient().put_entry(v1.PutEntryRequest()).version  # type: ignore[attr-defined]
kvorum.Client().put("key", 1)  # type: ignore[arg-type]
kvorum.AsyncClient().list("prefix")[0]  # type: ignore[index]
next(kvorum.Watch(kvorum.Client())).topic  # type: ignore[attr-defined]
"""


class PackageTest(unittest.TestCase):
    def setUp(self):
        self.quorum = self.enterContext(Quorum(BIN, size=1))
        self.folder = self.quorum.folder
        self.clone = self.folder / "a clone"
        for part in ("client/python", "protos"):
            shutil.copytree(TOP / part, self.clone / part, ignore=shutil.ignore_patterns("build", "__pycache__"))
        shutil.copy(TOP / "CMakeLists.txt", self.clone)
        run(sys.executable, "-m", "venv", "--without-pip", self.folder / "venv")
        packages, = self.folder.glob("venv/lib/*/site-packages")
        (packages / "tests.pth").write_text(sysconfig.get_path("purelib"), encoding="utf-8")  # for pip and grpcio
        self.python = self.folder / "venv/bin/python"

    def pip(self, command, *arguments):
        run(self.python, "-m", "pip", "--isolated", command, "--no-index", "--no-cache-dir", *arguments)

    def assert_works(self):
        shutil.rmtree(self.clone)
        example = EXAMPLES[0].replace("localhost:7400", self.quorum.endpoints)
        printed = run(self.python, "-c", example + "print(kvorum.__file__)", env={"PATH": str(self.folder)})
        self.assertRegex(printed, r"^\['7d'\]\nput config/retention 7d\n.*/venv/")

    def test_from_a_wheel_with_its_types(self):
        self.pip("wheel", "--no-build-isolation", "--no-deps", "--wheel-dir", self.folder, self.clone / "client/python")
        self.pip("install", *self.folder.glob("kvorum-*-py3-none-any.whl"))
        self.assert_works()
        for number, source in enumerate([*EXAMPLES, MISTAKES]):
            (self.folder / f"example{number}.py").write_text(source, encoding="utf-8")
        run("mypy", "--strict", "--python-executable", self.python, *self.folder.glob("*.py"), cwd=self.folder)

    def test_from_a_git_url(self):
        for command in (["init"], ["add", "."], ["commit", "--no-gpg-sign", "--no-verify", "-m", "all"]):
            run("git", "-c", "user.name=test", "-c", "user.email=test@localhost", *command, cwd=self.clone)
        self.pip("install", "--no-build-isolation", f"git+{self.clone.as_uri()}#subdirectory=client/python")
        self.assert_works()


if __name__ == "__main__":
    unittest.main()
