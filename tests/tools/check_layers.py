#!/usr/bin/env python3
"""Checks the allowed arrows between folders: who may include whom, and words a folder must not say.

The table below enforces the layers of ARCHITECTURE.md. THINK before changing it: an arrow that is missing
here is missing on purpose. Run from anywhere; exits 1 and lists every breach.
"""

import graphlib
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]

DETERMINISTIC = [
    r"<thread>", r"<mutex>", r"<atomic>", r"<condition_variable>", r"<random>", r"<unordered_\w+>",
    r"flat_hash_\w+", r"\bsystem_clock\b", r"\bsteady_clock\b", r"std::random_device", r"\bgetenv\b",
]
NO_GRPC = [r"<grpc", r"\bgrpc::"]
NO_ROCKSDB = [r"<rocksdb/", r"\brocksdb::"]
NO_PROTOBUF = [r"<google/protobuf", r"(?<!kvorum/v1/error)\.pb\.h"]
NO_ASIO = [r"<asio"]
NO_SPDLOG = [r"<spdlog/"]
EVERYWHERE = [r"absl::Mutex", r"\bco_await\b", r"using namespace", r"sleep_for", r"\busleep\("]

PURE = NO_GRPC + NO_ROCKSDB + NO_SPDLOG + DETERMINISTIC
NO_IO_LIBRARIES = NO_GRPC + NO_ROCKSDB + NO_SPDLOG
TEXT = "client/common/text"
TLS = "client/common/tls"
HEALTH = "client/common/health"
BALANCE = "client/common/balance"
FILE = "client/common/file"
TRAFFIC = "client/common/traffic"
ETCD_SNAPSHOT = "client/common/etcd_snapshot"
ADDRESS_TEXT = f"{TEXT}/address_text.h"
FOREIGN_FORMAT = f"{TEXT}/foreign_format.h"
WIRE_FORMAT = f"{TEXT}/wire_format.h"
# The two halves of the state machine.
STATE_MACHINE = ("server/metadata", "server/commands")

# folder: (folders of ours it may include, patterns it must not contain)
ARROWS = {
    TEXT: (["kvorum/v1/common.pb.h"], NO_IO_LIBRARIES),
    FILE: ([], NO_IO_LIBRARIES + NO_PROTOBUF),
    # Only the inline functions and the template Reading of the other folder, which is not installed.
    TLS: ([FILE, ADDRESS_TEXT, f"{TEXT}/value_parser.h"], NO_IO_LIBRARIES + NO_PROTOBUF),
    "client/common/scram": (["kvorum/v1"], NO_IO_LIBRARIES),
    HEALTH: (["kvorum/v1"], PURE),
    TRAFFIC: (["kvorum/v1"], PURE),
    ETCD_SNAPSHOT: ([FOREIGN_FORMAT, WIRE_FORMAT, "kvorum/v1"], PURE),
    BALANCE: ([], PURE + NO_PROTOBUF),
    "client/flags": ([TEXT, "client/shown_text.h", "kvorum/v1"], NO_IO_LIBRARIES),
    # Headers without a .cc: the client library is installed without that folder.
    "client/cpp": ([TLS, "kvorum/v1", ADDRESS_TEXT, f"{TEXT}/message_text.h", f"{TEXT}/utf8.h"],
                   NO_ROCKSDB + NO_SPDLOG + [r"<CLI/"]),
    "client/cli": (["client/cpp", "client/flags", BALANCE, "client/common/scram", TEXT, TLS, "kvorum/v1", "kvorum/dev/v1",
                    "google/rpc", FILE, HEALTH, ETCD_SNAPSHOT, "etcd", "server/base/mutants.h",
                    TRAFFIC],
                   NO_ROCKSDB + NO_SPDLOG),
    "client/examples": (["client/cpp", "kvorum/v1", "google/rpc"], NO_ROCKSDB + NO_SPDLOG),
    "server/base": (["kvorum/v1/error.pb.h"], NO_GRPC + NO_ROCKSDB + NO_PROTOBUF),
    "storage/types": (["server/base"], NO_GRPC + NO_ROCKSDB + NO_PROTOBUF),
    "storage": (["server/base", "storage/types"], NO_GRPC + NO_ROCKSDB + NO_PROTOBUF),
    "storage/datadir": (["server/base", "storage", "storage/types"], NO_GRPC + NO_ROCKSDB + NO_PROTOBUF),
    "storage/memory": (["server/base", "storage", "storage/types"],
                       NO_GRPC + NO_ROCKSDB + NO_PROTOBUF + DETERMINISTIC),
    "storage/rocksdb": (["server/base", "storage", "storage/datadir", "storage/types"], NO_GRPC + NO_PROTOBUF),
    "server/config": (["server/base", TEXT, f"{TLS}/stores.h"], NO_IO_LIBRARIES + NO_PROTOBUF),
    "server/raft": (["server/base", "storage/types"], PURE + NO_PROTOBUF),
    "server/metadata": (["server/base", "kvorum/v1", f"{TEXT}/utf8.h"], PURE),
    "server/commands": (["server/base", "server/metadata", "kvorum/v1", f"{TEXT}/utf8.h"], PURE),
    "server/leader": (["server/base", *STATE_MACHINE, "kvorum/v1"], PURE),
    "server/shards": (["server/base", *STATE_MACHINE, "server/leader", "kvorum/v1", ADDRESS_TEXT], PURE),
    "server/controller/balance": (["server/base", *STATE_MACHINE, "kvorum/v1", BALANCE], PURE),
    "server/controller": (["server/base", *STATE_MACHINE, "server/leader", "server/shards",
                           "server/controller/balance", "kvorum/v1", ADDRESS_TEXT, f"{TEXT}/step_text.h"], PURE),
    "server/publish": (["server/base", *STATE_MACHINE, "kvorum/v1", TEXT], PURE),
    "server/backup": (["server/base", "server/metadata", "storage/types", "kvorum/v1", FOREIGN_FORMAT], PURE),
    "server/identity": (["server/base", "storage/types"], PURE + NO_PROTOBUF),
    "server/security": (["server/base", "server/config", *STATE_MACHINE, "client/common/scram", TEXT, TLS,
                         "kvorum/v1"], NO_IO_LIBRARIES),
    "server/etcd/api": (["etcd"], PURE),
    "server/etcd/front": (["server/base", "server/etcd/api", *STATE_MACHINE, "server/publish", "etcd", "kvorum/v1",
                           "client/common/scram", ETCD_SNAPSHOT, WIRE_FORMAT], PURE + NO_ASIO),
    "server/node": (["server/base", "server/raft", "server/controller", "server/publish", *STATE_MACHINE,
                     "storage", "storage/types", "kvorum/v1", TEXT, "client/content_digest.h"], PURE),
    "server/runtime": (["server/base", "server/node", "server/raft", "server/controller", "server/publish",
                        "storage", "storage/types", "kvorum/v1"], NO_IO_LIBRARIES),
    "server/net": (["server/base", "server/runtime/clock.h", "server/security", "server/config/security_settings.h",
                    ADDRESS_TEXT, TLS], NO_IO_LIBRARIES + NO_PROTOBUF),
    "server/net/http": (["server/base", "server/net", "server/runtime/clock.h",
                         "server/security", "server/config/security_settings.h", ADDRESS_TEXT],
                        NO_IO_LIBRARIES + NO_PROTOBUF),
    "server/etcd/gateway": (["server/base", "server/etcd/api", "server/net/http/handler.h", "etcd", "grpc/health/v1",
                             "server/net/http/grpc_framing.h", f"{TEXT}/utf8.h", WIRE_FORMAT],
                            [r"<grpc"] + NO_ROCKSDB + NO_SPDLOG + NO_ASIO),
    "server/etcd/listener": (["server/base", "server/etcd/api", "server/etcd/gateway", "server/etcd/front",
                              "server/metadata", "server/net/http", "server/node/write_work.h", "server/runtime",
                              "server/security/port_certificates.h", TLS, TRAFFIC],
                             NO_IO_LIBRARIES + NO_ASIO),
    "server/offline": (["server/base", "server/config", "server/raft", "server/node", "storage", "storage/datadir",
                        "storage/rocksdb", "kvorum/v1", TEXT], NO_IO_LIBRARIES),
    "server/observability": (["server/base", "server/runtime", "server/node", "server/raft", *STATE_MACHINE,
                              "server/net", "server/net/http", "server/controller/balance_driver.h",
                              "kvorum/v1", TEXT, HEALTH],
                             NO_GRPC + NO_ROCKSDB),
    "server/rpc": (["server/base", "server/runtime", "server/node/ports.h", "server/node/control_codec.h",
                    "server/publish/subscriber_sink.h", "server/controller/commands.h", "server/raft",
                    "server/config/security_settings.h", "server/metadata/acls/caller.h", "server/backup",
                    "server/metadata/acls/budget_owner.h", "client/login_channel.h",
                    "server/security", "server/net", "server/net/http", "storage/types", "kvorum/v1", "google/rpc",
                    "grpc/health/v1", "grpc/reflection/v1alpha", TEXT, TLS], NO_ROCKSDB + NO_SPDLOG),
    "server/kafka/wire": (["server/base", f"{TEXT}/utf8.h"], PURE + NO_PROTOBUF + NO_ASIO),
    "server/kafka/view": (["server/base", "server/kafka/wire", "server/metadata", "server/publish", "kvorum/v1"],
                          PURE + NO_ASIO),
    "server/kafka/kraft_files": (["server/base", "server/kafka/wire", "server/kafka/view", *STATE_MACHINE,
                                "server/backup", "server/config", "server/kafka/properties", "kvorum/v1", TEXT,
                                "client/common/scram"], PURE + NO_ASIO),
    "server/kafka/properties": (["server/base", "server/config", *STATE_MACHINE, "kvorum/v1", TEXT, TLS],
                                NO_IO_LIBRARIES + NO_ASIO),
    "server/kafka/front": (["server/base", "server/kafka/wire", "server/kafka/view", *STATE_MACHINE, "kvorum/v1",
                            "server/controller", "server/publish", "client/common/scram", TEXT], PURE + NO_ASIO),
    "server/kafka/net": (["server/base", "server/kafka/wire", "server/kafka/front", "server/runtime", "server/net",
                          "server/security", "server/config/security_settings.h", "client/common/scram", TLS],
                         NO_IO_LIBRARIES),
    "server/kafka/client": (["server/base", "server/kafka/wire", "server/kafka/properties", "server/net",
                             "server/config", *STATE_MACHINE, "server/controller", "server/runtime", "kvorum/v1",
                             "client/common/scram", "server/security", TLS], NO_IO_LIBRARIES + NO_ASIO),
    "server/admin": (["server/base", "server/config", "server/runtime", "server/node", "server/net", "server/rpc",
                      *STATE_MACHINE, "server/observability", "storage/datadir", "kvorum/v1", TEXT, HEALTH,
                      "server/controller/balance_driver.h", "server/shards/node_reports.h"],
                     NO_ROCKSDB + NO_SPDLOG),
    # It stands outside the controllers, as their client; only server/cmd may include it.
    "server/faults": (["server/base", "server/rpc", "client/cpp", "kvorum/v1", "kvorum/dev/v1",
                       "server/metadata/topics/topic_names.h"], NO_ROCKSDB + NO_SPDLOG),
}
# The folders that assemble a process may include every server folder above them but server/faults.
for name in ("server/bootstrap", "server/daemon", "server/kafka/take_over", "server/kafka/check"):
    ARROWS[name] = ([below for below in ARROWS if not below.startswith(("client", "server/faults"))]
                    + ["kvorum/v1", TEXT, TLS], NO_ROCKSDB + NO_SPDLOG)
ARROWS["server/cmd"] = ([below for below in ARROWS if not below.startswith("client")]
                        + ["kvorum/v1", TEXT, TLS, "client/flags", "client/shown_text.h",
                           "client/controller_client.h"], [])
PURE_FILES = ["server/kafka/take_over/agreement.h", "server/kafka/take_over/agreement.cc"]
ENTRY_POINTS = ["server/main.cc", "server/aligned_alloc.cc", "server/allocator_options.cc", "server/kvorumctl.cc"]

# A subfolder without a row shares that of its parent, but is a separate node in the search for cycles. These includes
# of one folder by another still close a cycle. Remove them, and add none.
KNOWN_CYCLES = {
    ("client/cli", "client/cli/commands"),
    ("client/cli", "client/cli/shell"),
    ("client/cli/import", "client/cli/commands"),
    ("client/cli/tenant", "client/cli/commands"),
}

# Whoever makes credentials decides who is trusted: one file on each side, and one for the etcd that moves in.
CREDENTIALS = re.compile(r"\bgrpc::(experimental::)?(Insecure|Ssl|Tls)\w*Credentials\(")
MAKERS_OF_CREDENTIALS = ["client/cpp/src/transport_security.cc", "server/rpc/transport/transport_security.cc",
                         "client/cli/tenant/etcd_source.cc"]

INCLUDE = re.compile(r'^\s*#include\s+"([^"]+)"', re.MULTILINE)


def folder_of(path):
    """The most specific folder of the table that holds `path`, or None."""
    parts = path.parent.parts
    for length in range(len(parts), 0, -1):
        folder = "/".join(parts[:length])
        if folder in ARROWS:
            return folder
    return None


def is_allowed(include, folder, allowed):
    if include in allowed or (ROOT / folder / "src" / include).is_file():  # a private header
        return True
    if re.fullmatch(r"client/\w+\.h", include):  # an installed header
        include = f"client/cpp/include/{include}"
    # "storage" allows storage/*.h, not the folders below it that have rows of their own.
    owner = folder_of(pathlib.PurePath(include))
    if owner is not None:
        return owner == folder or owner in allowed
    return any(include.startswith(target + "/") for target in allowed)


def strip_comments(text):
    return re.sub(r"//[^\n]*|/\*.*?\*/", "", text, flags=re.DOTALL)


def find_cycle(edges: set[tuple[str, str]]) -> list[str]:
    """Returns a breach if folders include each other, directly or through others."""
    graph: graphlib.TopologicalSorter[str] = graphlib.TopologicalSorter()
    for folder, used in sorted(edges):
        if folder != used:
            graph.add(folder, used)
    try:
        graph.prepare()
    except graphlib.CycleError as error:
        return ["these folders form a cycle: " + " -> ".join(reversed(error.args[1]))]
    return []


def check_cycles(includes: set[tuple[pathlib.PurePath, pathlib.PurePath]]) -> list[str]:
    """Returns the cycles between rows of the table, and between single folders."""
    rows = {(folder_of(file), folder_of(header)) for file, header in includes}
    folders = {(file.parent.as_posix(), header.parent.as_posix()) for file, header in includes}
    return (find_cycle(rows) or find_cycle(folders - KNOWN_CYCLES)) + [
        f"{folder} no longer includes {used}: remove that from KNOWN_CYCLES" for folder, used in KNOWN_CYCLES - folders]


def main():
    breaches = []
    includes = set()
    for top in ("server", "storage", "client"):
        for path in sorted((ROOT / top).rglob("*")):
            if path.suffix not in (".h", ".cc"):
                continue
            relative = path.relative_to(ROOT)
            text = path.read_text()
            folder = folder_of(relative)
            if folder is None:
                if relative.as_posix() in ENTRY_POINTS:
                    continue
                breaches.append(f"{relative}: its folder has no row in tests/tools/check_layers.py")
                continue
            allowed, forbidden = ARROWS[folder]
            for include in INCLUDE.findall(text):
                if include.startswith("absl/") or include.startswith("google/protobuf/"):
                    continue
                if folder_of(pathlib.PurePath(include)):
                    includes.add((relative, pathlib.PurePath(include)))
                if not is_allowed(include, folder, allowed):
                    breaches.append(f"{relative}: {folder} may not include {include}")
            code = strip_comments(text)
            for pattern in forbidden + EVERYWHERE + (PURE if relative.as_posix() in PURE_FILES else []):
                if re.search(pattern, code):
                    breaches.append(f"{relative}: {folder} must not mention {pattern}")
            if CREDENTIALS.search(code) and relative.as_posix() not in MAKERS_OF_CREDENTIALS:
                breaches.append(f"{relative}: makes credentials; only {' and '.join(MAKERS_OF_CREDENTIALS)} do")
            if "ControllerFile" in code and not folder.startswith(("server/kafka/", "server/cmd")):
                breaches.append(f"{relative}: only server/kafka and server/cmd may know ControllerFile")
            if "fmt::join" in code and "<fmt/ranges.h>" not in code:
                breaches.append(f"{relative}: include <fmt/ranges.h>, which declares fmt::join since fmt 11")
            if "#pragma once" not in text and path.suffix == ".h":
                breaches.append(f"{relative}: a header without #pragma once")
    breaches += check_cycles(includes)
    for breach in breaches:
        print(breach)
    print(f"{len(breaches)} breaches")
    return 1 if breaches else 0


if __name__ == "__main__":
    sys.exit(main())
