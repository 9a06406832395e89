#!/usr/bin/env python3
"""Copies built programs into a relocatable directory that needs only glibc.

DIR/bin has the stripped programs, DIR/lib/kvorum their shared libraries, and DIR/licenses the licences. The libraries
must come from a conda environment or from Debian packages. The release archive and the image both use this directory.
"""

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

PROGRAMS = ("kvorumd", "kvorumctl", "demo_broker")
LIBRARIES = "lib/kvorum"
STRIP = os.environ.get("STRIP", "strip")
GLIBC = re.compile(r"(lib(c|m|mvec|dl|rt|pthread|resolv|util|anl)|ld-linux.*)\.so\.\d+")
# On Debian, these come with a newer GCC than the system's, which no package owns.
GCC_RUNTIME = re.compile(r"lib(stdc\+\+|gcc_s|atomic)\.so[.\d]+")
# A header of each library that can be compiled or linked into the programs, whose licence therefore applies too.
HEADERS = ("asio.hpp", "boost/beast/version.hpp", "CLI/CLI.hpp", "nlohmann/json.hpp", "rocksdb/db.h", "toml++/toml.h")
# Replaces the path of a conda environment inside its libraries. Only root can create files here.
SAFE_PREFIX = b"/usr/lib/kvorum"
COMMON_LICENSES = Path("/usr/share/common-licenses")


class BundleError(Exception):
    """A problem that the user can correct."""


@dataclass(frozen=True)
class Package:
    name: str
    version: str
    licenses: tuple[Path, ...]


def run(*command: str | Path) -> str:
    # The loader's variables would make ldd report other libraries than those of the build.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("LD_")}
    result = subprocess.run(command, env={**environment, "LC_ALL": "C"}, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise BundleError(f"{' '.join(map(str, command))} failed: {result.stderr.strip()}")
    return result.stdout


def shared_libraries(program: Path) -> dict[str, Path]:
    """Returns the file of each library that the program loads, except those of glibc, by its name."""
    libraries = {}
    for name, path in re.findall(r"^\t(\S+) => (.*?)(?: \(0x\w+\))?$", run("ldd", program), re.MULTILINE):
        if path == "not found":
            raise BundleError(f"{program} needs {name}, which is missing. Run this where the programs were built.")
        if not GLIBC.fullmatch(Path(name).name):
            libraries[name] = Path(path).resolve()
    return libraries


def conda_prefix(library: Path) -> Path | None:
    return next((parent for parent in library.parents if (parent / "conda-meta").is_dir()), None)


def conda_packages(prefix: Path, files: set[Path]) -> set[Package]:
    """Returns the packages of a conda environment that own the files."""
    packages = set()
    unowned = {str(file.relative_to(prefix)) for file in files}
    for path in (prefix / "conda-meta").glob("*.json"):
        record = json.loads(path.read_text(encoding="utf-8"))
        if unowned.isdisjoint(record["files"]):
            continue
        unowned.difference_update(record["files"])
        # Most packages do not install their licences, which stay in the package cache.
        cached = Path(record["link"]["source"], "info/licenses")
        licenses = [file for file in cached.rglob("*") if file.is_file()]
        licenses += [prefix / file for file in record["files"] if file.startswith("share/licenses/")]
        if not licenses:
            raise BundleError(f"{cached} is missing. Create the environment again, and do not clean the package cache.")
        if record["license"].startswith("GPL-3"):
            licenses += COMMON_LICENSES.glob("GPL-3")  # GCC's packages contain only their exception to it
        packages.add(Package(record["name"], record["version"], tuple(licenses)))
    if unowned:
        raise BundleError(f"no package of {prefix} owns {', '.join(sorted(unowned))}, so the licence is unknown.")
    return packages


def debian_licenses(package: str) -> tuple[Path, ...]:
    notice = Path("/usr/share/doc", package, "copyright")
    cited = re.findall(rf"{COMMON_LICENSES}/([\w.-]*\w)", notice.read_text(encoding="utf-8", errors="replace"))
    return notice, *(COMMON_LICENSES / text for text in sorted(set(cited)) if (COMMON_LICENSES / text).exists())


def debian_packages(files: set[Path]) -> set[Package]:
    """Returns the Debian packages that own the files."""
    # dpkg knows some files of /usr/lib by their older path in /lib.
    patterns = ["*" + str(file).removeprefix("/usr") for file in files if not GCC_RUNTIME.fullmatch(file.name)]
    names = set(re.findall(r"^(\S+): /", run("dpkg-query", "--search", *patterns), re.MULTILINE))
    packages = set()
    for line in run("dpkg-query", "--show", "--showformat=${Package} ${Version}\n", *names).splitlines():
        name, version = line.split()
        packages.add(Package(name, version, debian_licenses(name)))
    runtime = sorted(file.name for file in files if GCC_RUNTIME.fullmatch(file.name))
    return packages | {Package("gcc-runtime", " ".join(runtime), debian_licenses("libstdc++6"))}


def copy_licenses(libraries: set[Path], prefix: Path | None, directory: Path) -> None:
    headers = {(prefix or Path("/usr")) / "include" / header for header in HEADERS}
    owners = conda_packages(prefix, libraries | headers) if prefix else debian_packages(libraries | headers)
    packages = sorted(owners, key=lambda package: package.name)
    for package in packages:
        (directory / package.name).mkdir(parents=True)
        for file in package.licenses:
            with (directory / package.name / file.name).open("ab") as copy:  # two files can have the same name
                copy.write(file.read_bytes())
    lines = [f"The programs include these {'conda-forge' if prefix else 'Debian'} packages:", ""]
    lines += [f"{package.name} {package.version}" for package in packages]
    (directory / "README").write_text("\n".join(lines) + "\n", encoding="utf-8")


def replace_prefix(library: Path, prefix: Path) -> None:
    """Replaces the environment's path in a library's strings with SAFE_PREFIX.

    OpenSSL loads its configuration and modules from that path. On another machine, whoever can create the path could
    run code in the programs. Conda pads each such string with zeros, which leaves space for a longer path.
    """
    old = os.fsencode(prefix)

    def replace(match: re.Match[bytes]) -> bytes:
        text = match[0].rstrip(b"\0").replace(old, SAFE_PREFIX)
        if len(text) >= len(match[0]):
            raise BundleError(f"{library.name} has no space to replace {prefix}. Use an environment in a longer path.")
        return text.ljust(len(match[0]), b"\0")

    library.write_bytes(re.sub(re.escape(old) + rb"(?=[/\0])[^\0]*\0+", replace, library.read_bytes()))


def copy_binary(source: Path, target: Path, run_path: str) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    run(STRIP, "--strip-unneeded", "-o", target, source)
    # Unlike DT_RUNPATH, DT_RPATH takes precedence over the user's LD_LIBRARY_PATH.
    run("patchelf", "--force-rpath", "--set-rpath", run_path, target)
    target.chmod(0o755)


def bundle(programs: Path, tree: Path) -> None:
    libraries: dict[str, Path] = {}
    for program in PROGRAMS:
        libraries.update(shared_libraries(programs / program))
    prefixes = {conda_prefix(library) for name, library in libraries.items() if not GCC_RUNTIME.fullmatch(name)}
    if len(prefixes) != 1:
        raise BundleError(f"the programs in {programs} mix libraries of different origins. Rebuild them together.")
    prefix = prefixes.pop()
    copy_licenses(set(libraries.values()), prefix, tree / "licenses")
    for program in PROGRAMS:
        copy_binary(programs / program, tree / "bin" / program, f"$ORIGIN/../{LIBRARIES}")
    for name, library in libraries.items():
        copy_binary(library, tree / LIBRARIES / name, "$ORIGIN")
        if prefix:
            replace_prefix(tree / LIBRARIES / name, prefix)


def copy_bundle(source: Path, tree: Path) -> None:
    """Copies the bundled files of an unpacked archive."""
    for folder in (LIBRARIES, "licenses"):
        shutil.copytree(source / folder, tree / folder)
    (tree / "bin").mkdir()
    for program in PROGRAMS:
        shutil.copy(source / "bin" / program, tree / "bin")


def create(programs: Path, target: Path) -> None:
    """Creates the directory `target` completely, or not at all."""
    if target.exists():
        raise BundleError(f"{target} exists already. Remove it or choose another directory.")
    if missing := [program for program in PROGRAMS if not (programs / program).is_file()]:
        raise BundleError(f"{programs} lacks {', '.join(missing)}. Build the programs first.")
    bundled = (programs.parent / "licenses/README").exists()
    if not bundled and (missing := [tool for tool in ("ldd", STRIP, "patchelf") if not shutil.which(tool)]):
        raise BundleError(f"{', '.join(missing)} is missing. Run deploy/install-deps.sh, or use deploy/conda.sh.")
    target.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=target.parent) as work:
        tree = Path(work, "tree")
        if bundled:
            copy_bundle(programs.parent, tree)
        else:
            bundle(programs, tree)
        if "unoptimized" in run(tree / "bin/kvorumd", "--version"):
            raise BundleError(f"The programs in {programs} are not optimized. Build them with the release preset.")
        tree.rename(target)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", metavar="BIN_DIR", type=Path, help="read the programs from this directory")
    parser.add_argument("target", metavar="DIR", type=Path, help="create this directory")
    arguments = parser.parse_args()
    os.umask(0o022)
    try:
        create(arguments.programs.resolve(), arguments.target.absolute())
    except (BundleError, OSError) as error:
        sys.exit(f"bundle: {error}")


if __name__ == "__main__":
    main()
