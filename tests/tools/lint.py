#!/usr/bin/env python3
"""Runs the linters for C++, Go, Java, JavaScript, TypeScript, Python and shell, and checks the length limits.

Usage: lint.py [--build DIR] [--skip TOOL]... [FILE ...]
By default it checks all files not listed in older_than_lint.txt. If you rewrite a listed file, delete its line.
clang-tidy takes its flags and the generated headers from a build folder (build/release).
Its passes are cached in ~/.cache/kvorum/clang-tidy. Go fetches staticcheck, and npx fetches oxlint.
"""
import argparse
import ast
import json
import os
import re
import runpy
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Iterable, Iterator

import lint_go
from run_ctest import use_python_environment
from tidy_cache import TidyCache

ROOT = Path(__file__).resolve().parents[2]
TOOLS = ("clang-format", "clang-tidy", "shellcheck", "flake8", "mypy", "checkstyle", "go", "oxlint")
# Debian 12 and 13 both have version 22. Other versions format differently, and earlier ones examine system headers,
# which is much slower.
PROGRAMS = {tool: f"{tool}-22" if shutil.which(f"{tool}-22") else tool for tool in TOOLS} | {"oxlint": "npx"}
CLANG_TIDY = PROGRAMS["clang-tidy"]
CPP = (".h", ".cc")
JAVASCRIPT = (".js", ".mjs", ".ts")
OXLINT = "oxlint@1.101.0"
# clang-tidy spends most of its time on shared headers, so it checks each of these groups of folders as one unit. A file
# belongs to the first group that has it. File-local names must be unique within a group and namespace.
CPP_UNITS = (
    "server/metadata", "server/commands", "server/kafka", "server/etcd", "server/controller server/shards",
    "client/cli", "client/common client/flags",
    "server/rpc server/net server/security server/observability",
    "server/node server/publish server/raft server/runtime server/identity",
    "server/admin server/faults server/backup server/base storage", "server", "client deploy",
    "tests/sim tests/protocol", "tests/unit/metadata tests/unit/commands tests/unit/controller tests/unit/shards",
    "tests/unit/kafka/kraft_files", "tests/unit/node tests/unit/publish tests/unit/kafka tests/unit/balance",
    "tests/unit/client tests/unit/text tests/unit/tls tests/unit/health",
    "tests/unit/etcd/gateway tests/unit/etcd_snapshot", "tests/unit",
    "tests/integration tests/locks tests/support tests/storage", "tests/bench tests/fuzz tests/kafka tests/store",
    "tests")
MAX_FILE_LINES = 500
MAX_FUNCTION_LINES = 60  # .clang-tidy, checkstyle.xml and oxlint.json have the same limit


def is_shell(file: str) -> bool:
    """Returns whether the file is a shell script. Without a suffix, its first line decides."""
    path = ROOT / file
    if path.suffix or not path.is_file():
        return path.suffix == ".sh"
    with path.open("rb") as stream:
        return bool(re.match(rb"#!.*\b(ba|da)?sh\b", stream.readline(100)))


def new_files() -> list[str]:
    """Returns the files to lint. Avoids git history, which a shallow clone or an exported tree lacks."""
    older = set((ROOT / "tests/tools/older_than_lint.txt").read_text(encoding="utf-8").splitlines())
    tops = [top for top in ROOT.iterdir() if top.name not in (".git", "build")]
    files = {path.relative_to(ROOT).as_posix() for top in tops for path in (top, *top.rglob("*"))}
    # tests/released/COMMIT/ holds frozen programs for that commit. pip, npm and protoc write the other files.
    return sorted(file for file in files - older
                  if not re.match(r"tests/released/.*/|.*/(build|node_modules)/|.*\.pb\.go$", file)
                  and (file.endswith((*CPP, *JAVASCRIPT, ".go", ".py", ".java")) or is_shell(file)))


def by_folder(files: list[str]) -> Iterable[list[str]]:
    """Groups the files by the nearest enclosing folder that has a CMakeLists.txt."""
    folders: dict[Path, list[str]] = defaultdict(list)
    for file in files:
        folder = (ROOT / file).parent
        while ROOT in folder.parents and not (folder / "CMakeLists.txt").exists():
            folder = folder.parent
        folders[folder].append(file)
    return folders.values()


def by_unit(files: list[str]) -> Iterable[list[str]]:
    """Groups the files by CPP_UNITS, in its order, which starts the longest units first."""
    units: list[list[str]] = [[] for _ in range(len(CPP_UNITS) + 1)]
    for file in files:
        folders = {parent.as_posix() for parent in Path(file).parents}
        units[next((i for i, unit in enumerate(CPP_UNITS) if folders & set(unit.split())), -1)].append(file)
    return filter(None, units)


def compiler_flags(build: Path) -> list[str]:
    """Returns the union of the preprocessor and standard flags of all files. They do not conflict."""
    wanted = ("-D", "-I", "-isystem", "-std=", "--gcc-install-dir=")
    flags: dict[str, None] = {}
    for unit in json.loads((build / "compile_commands.json").read_text(encoding="utf-8")):
        command = re.sub(" -isystem ", " -isystem", unit["command"])
        flags |= dict.fromkeys(flag for flag in shlex.split(command) if flag.startswith(wanted))
    return sorted(flags)


def tidy_commands(files: list[str], build: Path, scratch: Path) -> Iterator[list[str]]:
    # The build checks format strings. Clang cannot evaluate those that Debian 13's fmt uses for times.
    flags = [*compiler_flags(build), "-Wno-cpp", "-DFMT_CONSTEVAL="]
    for members in by_unit(files):
        unit = scratch / f"{members[0].replace('/', '-')}.cc"
        # Several programs of a unit each have a main.
        parts = (f'#define main Main{i}\n#include "{file}"\n#undef main\n' for i, file in enumerate(members))
        unit.write_text("".join(parts), encoding="utf-8")
        yield [CLANG_TIDY, "--quiet", f"--config-file={ROOT}/.clang-tidy",
               f"--header-filter=({'|'.join(map(re.escape, members))})$", str(unit), "--", *flags]


def mypy_settings(scratch: Path) -> Path:
    """Lets mypy find the Python client, and the types of its messages."""
    runpy.run_path(str(ROOT / "client/python/kvorum/_schema.py"))["generate"](scratch)
    settings = scratch / "mypy.ini"
    settings.write_text(f"[mypy]\nmypy_path = {ROOT}/client/python:{scratch}\n", encoding="utf-8")
    return settings


def commands(files: list[str], build: Path, scratch: Path) -> Iterator[list[str]]:
    if cpp := [file for file in files if file.endswith(CPP)]:
        yield from tidy_commands(cpp, build, scratch)
        yield [PROGRAMS["clang-format"], "--dry-run", "--Werror", *cpp]
    if java := [file for file in files if file.endswith(".java")]:
        yield ["checkstyle", "-c", "tests/tools/checkstyle.xml", *java]
    if scripts := [file for file in files if file.endswith(JAVASCRIPT)]:
        yield ["npx", "--yes", OXLINT, "--config=tests/tools/oxlint.json", "--format=unix", *scripts]
    if shell := [file for file in files if is_shell(file)]:
        yield ["shellcheck", "--external-sources", *shell]
    if python := [file for file in files if file.endswith(".py")]:
        yield ["flake8", "--max-line-length=120", *python]
        settings = f"--config-file={mypy_settings(scratch)}"
        for typed in by_folder([file for file in python if not file.endswith("_test.py")]):
            # Folders have modules of the same name, on which a shared cache makes mypy crash.
            cache = f"--cache-dir={build / 'mypy' / Path(typed[0]).parent}"
            yield ["mypy", settings, "--strict", "--disable-error-code=import", cache, *typed]


def functions(file: str, text: str) -> Iterator[tuple[str, int, int]]:
    """Yields the name, line and length of each function in a script."""
    if file.endswith(".py"):
        for node in ast.walk(ast.parse(text, file)):
            if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)):
                yield node.name, node.lineno, (node.end_lineno or 0) - node.lineno
    if is_shell(file):
        for match in re.finditer(r"^( *)([\w-]+) *\(\) *{$.*?^\1}", text, re.MULTILINE | re.DOTALL):
            yield match[2], text.count("\n", 0, match.start()) + 1, match[0].count("\n")


def too_long(file: str) -> str:
    text = (ROOT / file).read_text(encoding="utf-8")
    complaints = [f"{file}:{line}: {name} has {length} lines, more than {MAX_FUNCTION_LINES}"
                  for name, line, length in functions(file, text) if length > MAX_FUNCTION_LINES]
    if (length := text.count("\n")) > MAX_FILE_LINES:
        complaints.append(f"{file} has {length} lines, more than {MAX_FILE_LINES}")
    return "\n".join(complaints)


def run(command: list[str], cache: TidyCache) -> str:
    """Returns the command's findings, or an empty string."""
    inputs = cache.inputs(command) if command[0] == CLANG_TIDY else {}
    if inputs and cache.has_pass(command, inputs):
        return ""
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    if done.returncode:
        return f"{command[0]}:\n{done.stdout or done.stderr}"
    cache.store_pass(command, inputs)
    return ""


def check(files: list[str], build: Path, *skip: str) -> Iterator[str]:
    """Yields the problems found in the files."""
    yield from filter(None, map(too_long, files))
    skipped = {PROGRAMS[tool] for tool in skip}
    with tempfile.TemporaryDirectory() as scratch, ThreadPoolExecutor(os.cpu_count()) as pool:
        cache = TidyCache(ROOT, Path(scratch))
        wanted = (command for command in commands(files, build, Path(scratch)) if command[0] not in skipped)
        yield from filter(None, pool.map(lambda command: run(command, cache), wanted))
        if "go" not in skip and (go := [ROOT / file for file in files if file.endswith(".go")]):
            yield from lint_go.check(go, Path(scratch))
    print(f"clang-tidy: {sum(cache.lookups)} of {len(cache.lookups)} units were in the cache")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--build", type=Path, default=ROOT / "build/release")
    parser.add_argument("--skip", action="append", default=[], choices=TOOLS)
    parser.add_argument("files", nargs="*")
    arguments = parser.parse_args()
    use_python_environment()
    if missing := [PROGRAMS[tool] for tool in TOOLS if tool not in arguments.skip and not shutil.which(PROGRAMS[tool])]:
        print(f"missing: {', '.join(missing)}; deploy/install-deps.sh --lint installs them")
        return 1
    if not (arguments.build / "compile_commands.json").exists():
        print(f"{arguments.build} is not built: cmake --preset release && cmake --build --preset release")
        return 1
    files = [os.path.relpath(file, ROOT) for file in arguments.files] or new_files()
    os.environ.setdefault("GLIBC_TUNABLES", "glibc.malloc.hugetlb=1")  # clang-tidy is faster with huge pages
    failed = 0
    for complaint in check(files, arguments.build.resolve(), *arguments.skip):
        print(complaint, flush=True)
        failed = 1
    print(f"{len(files)} files: {'see above' if failed else 'nothing to mend'}")
    return failed


if __name__ == "__main__":
    sys.exit(main())
