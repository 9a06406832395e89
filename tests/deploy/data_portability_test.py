#!/usr/bin/env python3
"""Moves a cluster's data directories from a build with Debian's RocksDB to one with conda-forge's, and back.

Each build writes entries, snapshots and compacted table files, and must read everything that the other one wrote.

Usage: data_portability_test.py DEBIAN_BIN_DIR CONDA_BIN_DIR
"""

import base64
import contextlib
import re
import struct
import subprocess
import sys
from pathlib import Path

from harness import Controllers, Sandbox

NODES = (1, 2, 3)
# The version that storage/rocksdb/options.cc pins, because Debian 12's RocksDB reads no later one.
TABLE_FORMAT_VERSION = 5
MAX_ROUNDS = 12
# The text is compressible, so it appears in a table file only if compression is off.
FILLER = "uncompressed " * 4000


def rocksdb_of(programs):
    shared = re.search(r"librocksdb\S+", subprocess.check_output(["ldd", programs / "kvorumd"], text=True))
    return shared[0] if shared else "conda's static RocksDB"


def tables(work):
    """Returns the contents of all table files by their paths."""
    contents = {}
    for path in work.glob("data-*/**/*.sst"):
        with contextlib.suppress(FileNotFoundError):
            contents[path] = path.read_bytes()
    return contents


class Cluster(Controllers):
    def __init__(self, box, programs):
        super().__init__(box, programs)
        self.work = box.folder
        self.written = {}

    def start_nodes(self):
        for node in NODES:
            self.launch(node)
        self.wait_until_ready()

    def write(self):
        key = f"key-{len(self.written)}"
        self.written[key] = f"{key} {FILLER}"
        (self.work / "value").write_text(self.written[key])
        self.ctl("entry", "put", key, "--value-file", self.work / "value")

    def check_entries(self):
        entries = self.ctl("entry", "list").get("entries", [])
        found = {entry["key"]: base64.b64decode(entry["value"]).decode() for entry in entries}
        assert found == self.written, f"found {sorted(found)}, but wrote {sorted(self.written)}"

    def state_tables(self):
        """Returns the table files of the log database's `default` column family, which only compaction removes."""
        return {path for path, data in tables(self.work).items()
                if path.parent.name == "log" and b"namedefault" in data}

    def write_until_compacted(self):
        """Writes, snapshots and crashes repeatedly. Each start flushes the write-ahead log to table files."""
        seen = self.state_tables()
        for _ in range(MAX_ROUNDS):
            self.start_nodes()
            self.check_entries()
            self.write()
            self.ctl_text("snapshot", "make")
            self.write()  # This entry is only in the write-ahead log.
            self.kill_all()
            present = self.state_tables()
            if len({path.parent for path in seen - present}) == len(NODES):
                return
            seen |= present
        raise AssertionError(f"RocksDB compacted nothing in {MAX_ROUNDS} rounds")

    def check_tables(self):
        contents = tables(self.work)
        for database in ("log", "snapshots"):
            assert any(path.parent.name == database and FILLER.encode() in data for path, data in contents.items()), \
                f"no table file in {database} holds an uncompressed entry"
        for path, data in contents.items():
            version, = struct.unpack("<I", data[-12:-8])
            assert version == TABLE_FORMAT_VERSION, f"{path} has format version {version}"


def main():
    debian, conda = (Path(argument).resolve() for argument in sys.argv[1:])
    if not (debian / "kvorumd").exists() or rocksdb_of(debian) == rocksdb_of(conda):
        print(f"skipped: this test needs a build with Debian's libraries in {debian}")
        sys.exit(77)
    with Sandbox() as box:
        cluster = Cluster(box, debian)
        for node in NODES:
            cluster.format(node)
        for programs in (debian, conda, debian):
            cluster.bin_dir = programs
            for node in NODES:
                cluster.kvorumd("verify", f"--data-dir=data-{node}")
            cluster.write_until_compacted()
            cluster.check_tables()
            print(f"{rocksdb_of(programs)}: {len(cluster.written)} entries, {len(tables(cluster.work))} tables")
        cluster.start_nodes()
        cluster.check_entries()


if __name__ == "__main__":
    main()
