#!/usr/bin/env python3
"""Measures what a large store and idle watches cost, on one controller and on one etcd member.

load: memory, disk writes, CPU time and the restart, for entries of 256 bytes.
watches: the CPU time of a write beside idle watches, over that without any.
large: a join, a failover, a backup and a restore, with values of 10 KB. It runs only Kvorum, and checks the data.
"""
import argparse
import os
import statistics
import sys
import time
from collections import deque
from pathlib import Path
from typing import Any, Iterator

import grpc

TESTS = Path(__file__).resolve().parents[1]
sys.path += [str(TESTS), str(TESTS.parent / "client/python")]
import kvorum  # noqa: E402
from harness import Controllers, Process, Sandbox, wait_for  # noqa: E402
from kvorum import v1  # noqa: E402

OPTIONS = [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1), ("grpc.max_reconnect_backoff_ms", 100),
           ("grpc.initial_reconnect_backoff_ms", 100)]
MIB = 1 << 20


def field(number: int, payload: bytes) -> bytes:
    """Encodes a length-delimited protobuf field. Both systems get requests from this function, at equal cost."""
    head, size = bytearray([number << 3 | 2]), len(payload)
    while size > 127:
        head.append(size & 127 | 128)
        size >>= 7
    return bytes(head) + bytes([size]) + payload


class Server:
    """One member. A subclass supplies its commands and its messages."""

    name = address = commit_path = get_path = watch_path = ""
    process: Process

    def start(self) -> None:
        raise NotImplementedError

    def put(self, key: bytes, value: bytes) -> bytes:
        """Returns one operation of a transaction."""
        raise NotImplementedError

    def get(self, key: bytes) -> bytes:
        raise NotImplementedError

    def watch(self, key: bytes) -> bytes:
        raise NotImplementedError

    def wait_until_it_serves(self) -> None:
        def serves() -> bool:
            # A channel that has failed can take 5 s to notice the server, so each attempt has its own.
            with grpc.insecure_channel(self.address, OPTIONS) as channel:
                try:
                    channel.unary_unary(self.get_path)(self.get(b"key/00000000"), timeout=5)
                except grpc.RpcError as error:
                    return bool(error.code() == grpc.StatusCode.NOT_FOUND)
            return True
        wait_for(serves, f"{self.name} serves", timeout=900)

    def cpu_seconds(self) -> float:
        fields = Path(f"/proc/{self.process.popen.pid}/stat").read_text().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def written_mib(self) -> int:
        lines = Path(f"/proc/{self.process.popen.pid}/io").read_text().splitlines()
        return next(int(line.split()[1]) for line in lines if line.startswith("wchar")) // MIB

    def wait_until_quiet(self) -> None:
        """Waits for the snapshots and compactions that a load has caused."""
        def is_quiet() -> bool:
            before = self.written_mib()
            time.sleep(2)
            return self.written_mib() - before < 2
        wait_for(is_quiet, f"{self.name} stops writing", timeout=900)


class Kvorum(Server):
    name, commit_path = "Kvorum", "/kvorum.v1.MetadataService/Commit"
    get_path, watch_path = "/kvorum.v1.EntryService/Get", "/kvorum.v1.MetadataStreamService/Subscribe"

    def __init__(self, box: Sandbox, bin_dir: Path, size: int = 1) -> None:
        self.cluster = Controllers(box, bin_dir, range(1, size + 1))
        self.cluster.call_timeout_s = 900
        self.cluster.init()
        leader = self.cluster.leader()
        self.process, self.address = self.cluster.nodes[leader], self.cluster.addresses[leader]
        with kvorum.Client(self.cluster.endpoints) as client:
            for scope in v1.EntryLimitsRecord.SCOPE_STORE, v1.EntryLimitsRecord.SCOPE_EACH_NAMESPACE:
                client.alter_entry_limits(
                    v1.AlterEntryLimitsRequest(scope=scope, max_entry_count=10**8, max_size_bytes=1 << 34))

    def start(self) -> None:
        self.process = self.cluster.launch(1)

    def put(self, key: bytes, value: bytes) -> bytes:
        return field(2, field(1, field(2, key) + field(3, value)))

    def get(self, key: bytes) -> bytes:
        return field(2, key)

    def watch(self, key: bytes) -> bytes:
        wanted = v1.SubscribeFilter(kinds=["entry"], entries=[v1.EntryRange(prefix=key.decode(), exact=True)])
        return bytes(v1.SubscribeRequest(filter=wanted, skip_empty_commits=True).SerializeToString())


class Etcd(Server):
    name, commit_path = "etcd", "/etcdserverpb.KV/Txn"
    get_path, watch_path = "/etcdserverpb.KV/Range", "/etcdserverpb.Watch/Watch"

    def __init__(self, box: Sandbox, program: Path) -> None:
        self._box, self._program = box, program.resolve()
        self.address, self._peer = box.free_address("etcd"), "http://" + box.free_address("etcd")
        self.start()
        self.wait_until_it_serves()

    def start(self) -> None:
        url = f"http://{self.address}"
        self.process = self._box.spawn(
            self._program, "--data-dir=etcd", f"--listen-client-urls={url}", f"--advertise-client-urls={url}",
            f"--listen-peer-urls={self._peer}", f"--initial-advertise-peer-urls={self._peer}",
            f"--initial-cluster=default={self._peer}", "--listen-client-http-urls=unix://etcd.http:0",
            "--log-level=error", "--quota-backend-bytes=8000000000", "--max-txn-ops=1000", name="etcd",
            cwd=self._box.folder)

    def put(self, key: bytes, value: bytes) -> bytes:
        return field(2, field(2, field(1, key) + field(2, value)))

    def get(self, key: bytes) -> bytes:
        return field(1, key)

    def watch(self, key: bytes) -> bytes:
        return field(1, field(1, key))


def load(server: Server, count: int, size: int) -> None:
    """Writes random values in transactions of at most 1,000 entries and 1 MB, two at a time."""
    step = min(1000, 1_000_000 // size)
    with grpc.insecure_channel(server.address, OPTIONS) as channel:
        commit, pending = channel.unary_unary(server.commit_path), deque[Any]()
        for first in range(0, count, step):
            numbers = range(first, min(first + step, count))
            request = b"".join(server.put(b"key/%08d" % number, os.urandom(size)) for number in numbers)
            pending.append(commit.future(request, timeout=120))
            if len(pending) > 1:
                pending.popleft().result()
        pending.pop().result()


def measure_load(server: Server, count: int) -> str:
    load(server, count, 256)
    server.wait_until_quiet()
    costs = (f"peak memory {server.process.memory_mib('VmHWM')} MiB, written {server.written_mib()} MiB, "
             f"CPU {server.cpu_seconds():.1f} s")
    server.process.kill()
    start = time.monotonic()
    server.start()
    server.wait_until_it_serves()
    return f"{costs}, restart {time.monotonic() - start:.1f} s"


def write_cost_us(server: Server, rounds: int) -> float:
    """Returns the median CPU time of a write, above that of an idle period of the same length."""
    writes, seconds, costs = 2000, 4, []
    with grpc.insecure_channel(server.address, OPTIONS) as channel:
        commit = channel.unary_unary(server.commit_path)
        for _ in range(rounds):
            before, start = server.cpu_seconds(), time.monotonic()
            for number in range(writes):
                time.sleep(max(0.0, start + number * seconds / writes - time.monotonic()))
                commit(server.put(b"busy", os.urandom(256)), timeout=60)
            time.sleep(-(time.monotonic() - start) % 1)  # whole seconds contain equally many bookmarks
            between = server.cpu_seconds()
            time.sleep(round(time.monotonic() - start))
            costs.append((2 * between - before - server.cpu_seconds()) / writes * 1e6)
    return statistics.median(costs)


def measure_watches(server: Server, count: int, rounds: int) -> str:
    alone = write_cost_us(server, rounds)
    channels = [grpc.insecure_channel(server.address, OPTIONS) for _ in range(-(-count // 100))]
    streams = [channels[number // 100].unary_stream(server.watch_path)(server.watch(b"idle/%d" % number))
               for number in range(count)]
    for stream in streams:
        next(stream)
    beside = write_cost_us(server, rounds)
    assert not any(stream.done() for stream in streams), "a watch has ended"
    for channel in channels:
        channel.close()
    return f"a write takes {alone:.0f} us alone and {beside:.0f} us beside the watches, or {beside / alone:.2f} times"


def measure_large(box: Sandbox, bin_dir: Path, count: int) -> Iterator[str]:
    server = Kvorum(box, bin_dir, size=2)
    cluster, start = server.cluster, time.monotonic()

    def lap(what: str) -> str:
        nonlocal start
        with kvorum.Client(cluster.endpoints, timeout=900) as client:
            client.put("lap", what, namespace="laps")
            assert client.count("key/") == count, what
        memory = max(node.memory_mib("VmHWM") for node in cluster.nodes.values() if node.is_running())
        seconds, start = time.monotonic() - start, time.monotonic()
        return f"{what} {seconds:.1f} s, peak memory {memory} MiB"

    load(server, count, 10_000)
    yield lap("load")
    cluster.start(3)
    cluster.ctl_text("quorum", "add-voter", "--node-id=3", "--at", cluster.addresses[3])
    yield lap("join")
    cluster.nodes[cluster.leader()].kill()
    yield lap("failover")
    backup = box.folder / "backup"
    cluster.ctl_text("backup", "save", backup)
    yield lap("backup")
    cluster.restore(backup)
    yield lap("restore")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("bin_dir", type=Path)
    parser.add_argument("work", choices=["load", "watches", "large"])
    parser.add_argument("--etcd", type=Path, help="also measure this program")
    parser.add_argument("--count", type=int, help="of entries or watches")
    parser.add_argument("--rounds", type=int, default=5, help="of writes beside the watches")
    options = parser.parse_args()
    count = options.count or {"load": 1_000_000, "watches": 10_000, "large": 268_435}[options.work]
    if options.work == "large":
        with Sandbox() as box:
            for line in measure_large(box, options.bin_dir, count):
                print(line, flush=True)
        return
    for etcd in [None, options.etcd] if options.etcd else [None]:
        with Sandbox() as box:
            server = Etcd(box, etcd) if etcd else Kvorum(box, options.bin_dir)
            result = (measure_load(server, count) if options.work == "load"
                      else measure_watches(server, count, options.rounds))
            print(f"{server.name}: {result}", flush=True)


if __name__ == "__main__":
    main()
