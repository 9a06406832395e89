#!/usr/bin/env python3
"""One node of the cache in deploy_bench.py. Usage: cache_node.py VARIANT ADDRESS ENDPOINTS FOLDER WITNESS RACK

A datagram lists shards, one in each byte. The node increments the counters of those that it serves, and returns their
values. It prints "ready", and "loading" for each load that it starts. The input line "grow MIB" makes it touch that
much memory and print "grown". Any other line stops it. WITNESS and RACK can be empty.
"""
import hashlib
import json
import os
import socket
import sys
import threading
import time
from pathlib import Path
from typing import Callable

import kvorum
from etcd_node import EtcdNode
from harness import wait_for

SHARDS, LEASE_S = 60, 9
LOAD_S, CHECKPOINT_S = 2.0, 0.05


class Cache:
    def __init__(self, address: str, folder: Path, loads_late: bool) -> None:
        self.folder, self.loads_late = folder, loads_late
        self.counters: dict[int, int] = {}
        self.lock = threading.Lock()
        self.owns: Callable[[int], bool] = lambda shard: True
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", int(address.split(":")[1])))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self) -> None:
        while True:
            shards, sender = self.socket.recvfrom(SHARDS)
            with self.lock:
                values = {each: self.counters[each] + 1 for each in shards if each in self.counters and self.owns(each)}
                self.counters.update(values)
                self.socket.sendto(json.dumps(list(values.items())).encode(), sender)

    def load(self, _: object = None) -> None:
        os.write(1, b"loading\n")
        time.sleep(LOAD_S)

    def open(self, shard: int, _: object = None) -> None:
        if self.loads_late:
            self.load()
        checkpoint = self.folder / str(shard)
        self.counters[shard] = int(checkpoint.read_text()) if checkpoint.exists() else 0

    def close(self, shard: int, _: object = None) -> None:
        with self.lock:
            value = self.counters.pop(shard)
        time.sleep(CHECKPOINT_S)
        (self.folder / str(shard)).write_text(str(value))


def rendezvous(shard: int, members: list[str]) -> str:
    return max(members, key=lambda member: hashlib.sha256(f"{shard} {member}".encode()).digest())


def main(variant: str, address: str, endpoints: str, folder: str, witness: str, rack: str) -> None:
    cache = Cache(address, Path(folder), loads_late=variant != "prepared")
    if variant == "etcd":
        member = EtcdNode(address, endpoints.split(",")[0], LEASE_S, SHARDS, rendezvous, cache.open, cache.close)
        os.write(1, b"ready\n")
        return member.run()
    with kvorum.Client(endpoints) as client:
        node = kvorum.Node(client, address=address, topics=["shards"], concurrency=1 if variant == "defaults" else 16,
                           witness=witness, rack=rack, on_prepare=None if cache.loads_late else cache.load,
                           on_gained=lambda grant: cache.open(grant.partition),
                           on_lost=lambda grant: cache.close(grant.partition))
        cache.owns = lambda shard: node.owns("shards", shard)
        with node:
            wait_for(lambda: node.is_ready)
            os.write(1, b"ready\n")
            ballast = []
            while (line := input()).startswith("grow "):
                for _ in range(int(line.split()[1])):
                    ballast.append(b"x" * (1 << 20))
                os.write(1, b"grown\n")


if __name__ == "__main__":
    main(*sys.argv[1:])
