"""Takes the version and the messages from the enclosing repository, which pyproject.toml cannot do.
"""
import re
import runpy
from pathlib import Path

from setuptools import setup
from setuptools.command.build_py import build_py

HERE = Path(__file__).resolve().parent


class BuildWithSchema(build_py):
    build_lib: str

    def run(self) -> None:
        super().run()
        runpy.run_path(str(HERE / "kvorum/_schema.py"))["generate"](Path(self.build_lib))


project = (HERE.parents[1] / "CMakeLists.txt").read_text(encoding="utf-8")
setup(version=re.findall(r"project\(kvorum\s+VERSION (\S+)", project)[0], cmdclass={"build_py": BuildWithSchema})
