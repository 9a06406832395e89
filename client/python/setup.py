"""Takes the version, the schema and the licence from the enclosing repository, which pyproject.toml cannot do.

A source archive has its own copies of all three.
"""
import re
import runpy
import shutil
from pathlib import Path

from setuptools import setup
from setuptools.command.build_py import build_py
from setuptools.command.sdist import sdist

HERE = Path(__file__).resolve().parent
IS_ARCHIVE = (HERE / "PKG-INFO").exists()
TOP = HERE if IS_ARCHIVE else HERE.parents[1]


class BuildWithSchema(build_py):
    build_lib: str

    def run(self) -> None:
        super().run()
        runpy.run_path(str(HERE / "kvorum/_schema.py"))["generate"](Path(self.build_lib), TOP / "protos")


class ArchiveWithSchema(sdist):
    def make_release_tree(self, base_dir: str, files: list[str]) -> None:
        super().make_release_tree(base_dir, files)
        for folder in ("protos/kvorum/v1", "protos/google/rpc"):
            shutil.copytree(TOP / folder, Path(base_dir, folder), dirs_exist_ok=True)


def find_version() -> str:
    name, pattern = ("PKG-INFO", r"\nVersion: (\S+)") if IS_ARCHIVE else ("CMakeLists.txt", r"kvorum\s+VERSION (\S+)")
    return str(re.findall(pattern, (TOP / name).read_text(encoding="utf-8"))[0])


setup(version=find_version(), cmdclass={"build_py": BuildWithSchema, "sdist": ArchiveWithSchema})
