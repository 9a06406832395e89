#!/usr/bin/env python3
"""Checks the .proto files against buf's rules and for compatibility with the released schemas.

Usage: schema_test.py WORK_DIR     WORK_DIR keeps buf
Needs npm, and its registry the first time; else it is skipped (77).
"""
import filecmp
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from google.protobuf.descriptor_pb2 import FileDescriptorProto, FileDescriptorSet

HERE = Path(__file__).resolve().parent
PROTOS = HERE.parents[1] / "protos"
RELEASES = sorted(HERE.parent.glob("released/*/api.pb"))
WORK = Path(sys.argv.pop(1)).resolve()
BUF = WORK / "node_modules/.bin/buf"
SKIPPED = 77


def install_buf() -> str:
    """Installs buf. Returns the reason if that fails, or else an empty string."""
    if not shutil.which("npm"):
        return "there is no npm"
    if BUF.exists() and filecmp.cmp(HERE / "package-lock.json", WORK / "package-lock.json"):
        return ""
    WORK.mkdir(parents=True, exist_ok=True)
    for file in HERE.glob("package*.json"):
        shutil.copy(file, WORK)
    done = subprocess.run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"], cwd=WORK,
                          capture_output=True, text=True, check=False)
    return f"npm cannot install buf: {done.stderr[-300:]}" if done.returncode else ""


def complaints(folder: Path, *arguments: str) -> str:
    done = subprocess.run([BUF, *arguments], cwd=folder, capture_output=True, text=True, check=False)
    return f"exit {done.returncode}\n{done.stdout}{done.stderr}" if done.returncode else ""


def breaks(folder: Path, release: Path) -> str:
    return complaints(folder, "breaking", "--against", f"{release}#format=binpb")


def own_files(descriptor_set: bytes) -> dict[str, FileDescriptorProto]:
    files = FileDescriptorSet.FromString(descriptor_set).file
    return {file.name: file for file in files if file.package == "kvorum.v1"}


def java_class(file: FileDescriptorProto) -> str:
    """Without the option, protoc names the class after the file unless a type has that name."""
    name = Path(file.name).stem.title().replace("_", "")
    types = [*file.message_type, *file.enum_type, *file.service]
    types += [inner for message in file.message_type for inner in (*message.nested_type, *message.enum_type)]
    is_taken = any(each.name == name for each in types)
    return file.options.java_outer_classname or (name + "OuterClass" if is_taken else name)


class SchemaTest(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls) -> None:
        cls.files = own_files(subprocess.check_output([BUF, "build", "-o", "-"], cwd=PROTOS))

    def test_lint_finds_nothing(self) -> None:
        self.assertEqual(complaints(PROTOS, "lint"), "")

    def test_no_release_is_broken(self) -> None:
        for release in RELEASES:
            self.assertEqual(breaks(PROTOS, release), "", release)

    def test_both_notice_a_renamed_field(self) -> None:
        with tempfile.TemporaryDirectory() as scratch:
            copy = shutil.copytree(PROTOS, Path(scratch) / "protos")
            entry = copy / "kvorum/v1/entry.proto"
            entry.write_bytes(entry.read_bytes().replace(b"keys_only", b"onlyKeys"))
            self.assertIn("onlyKeys", complaints(copy, "lint"))
            self.assertIn("onlyKeys", breaks(copy, RELEASES[0]))

    def test_every_method_for_clients_has_a_retry_rule(self) -> None:
        for path in set(PROTOS.glob("kvorum/v1/*.proto")) - {PROTOS / "kvorum/v1/raft.proto"}:
            text = path.read_text(encoding="utf-8")
            for request, options in re.findall(r"rpc \w+\((\w+)\)\s+returns \(\w+\) {(.*?)\n  }", text, re.DOTALL):
                self.assertIn("option (retry_rule)", options, request)
                if "RETRY_RULE_REQUEST_ID" in options:
                    message, = (each for each in self.files[f"kvorum/v1/{path.name}"].message_type
                                if each.name == request)
                    self.assertIn(".kvorum.v1.WriteOptions", [field.type_name for field in message.field], request)

    def test_every_file_names_its_packages(self) -> None:
        for name, file in self.files.items():
            options = file.options
            self.assertEqual((options.csharp_namespace, options.go_package, options.java_package),
                             ("Kvorum.V1", "kvorum/v1;kvorumv1", "kvorum.v1"), name)
            self.assertTrue(options.java_outer_classname, name)
            self.assertFalse(options.java_multiple_files, name)

    def test_released_java_classes_keep_their_names(self) -> None:
        for release in RELEASES:
            for name, file in own_files(release.read_bytes()).items():
                self.assertEqual(java_class(self.files[name]), java_class(file))


if __name__ == "__main__":
    if why := install_buf():
        print(f"skipped: {why}")
        sys.exit(SKIPPED)
    unittest.main()
