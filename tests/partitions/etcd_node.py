#!/usr/bin/env python3
"""Exclusive shards on etcd's JSON gateway, for the benchmarks. As a program, it is a driver for fleet.py.

Members and claims are keys with the node's lease. A watch on both triggers each hand-over.
"""
import base64
import http.client
import json
import os
import sys
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any, Callable, Iterator

from harness import Quorum


def encode(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def decode(text: str) -> str:
    return base64.b64decode(text).decode()


ALL_KEYS = {"key": encode("a"), "range_end": encode("z")}


def start_etcd(box: Quorum) -> None:
    """Runs etcd on the ports and in the folders of a quorum that was not started."""
    clients, peers = box.listeners["client"], box.listeners["controller"]
    cluster = ",".join(f"{node}=http://{address}" for node, address in peers.items())
    for node in peers:
        box.spawn("etcd", f"--name={node}", f"--data-dir={box.data_dir(node)}", f"--initial-cluster={cluster}",
                  *(f"--{kind}-client-urls=http://{clients[node]}" for kind in ("listen", "advertise")),
                  *(f"--{kind}-peer-urls=http://{peers[node]}" for kind in ("listen", "initial-advertise")))
    for _, process in box.processes:
        process.expect("serving .*client")


class Etcd:
    def __init__(self, endpoint: str) -> None:
        self.endpoint = endpoint

    def send(self, path: str, **request: Any) -> http.client.HTTPResponse:
        connection = http.client.HTTPConnection(self.endpoint)
        connection.request("POST", f"/v3/{path}", json.dumps(request))
        return connection.getresponse()

    def call(self, path: str, **request: Any) -> Any:
        return json.load(self.send(path, **request))

    def read(self) -> dict[str, str]:
        return {decode(each["key"]): decode(each.get("value", ""))
                for each in self.call("kv/range", **ALL_KEYS).get("kvs", [])}

    def changes(self) -> Iterator[bytes]:
        return iter(self.send("watch", create_request=ALL_KEYS))


class EtcdNode(Etcd):
    """`choose` returns the member that should own a shard. The callbacks take the shard and its token."""

    def __init__(self, name: str, endpoint: str, lease_s: int, shards: int, choose: Callable[[int, list[str]], str],
                 on_gained: Callable[[int, str], object], on_lost: Callable[[int, str], object]) -> None:
        super().__init__(endpoint)
        self.name, self.lease_s, self.member = name, lease_s, f"member/{name}"
        self.shards, self.choose, self.on_gained, self.on_lost = shards, choose, on_gained, on_lost
        self.lease = self.call("lease/grant", TTL=lease_s)["ID"]
        self.tokens: dict[int, str] = {}
        self.openings: dict[int, Future[object]] = {}
        self.callbacks = ThreadPoolExecutor(16)
        self.call("kv/put", key=encode(self.member), lease=self.lease)

    def renew(self) -> None:
        while True:
            time.sleep(self.lease_s / 3)
            self.call("lease/keepalive", ID=self.lease)

    def leave_on_request(self) -> None:
        input()
        self.call("kv/deleterange", key=encode(self.member))

    def reconcile(self) -> bool:
        """Releases and claims shards, with one transaction each. Returns False once this node has left."""
        keys = self.read()
        members = [key for key in keys if key.startswith("member/")]
        wanted = {shard for shard in range(self.shards) if members and self.choose(shard, members) == self.member}
        if lost := self.tokens.keys() - wanted:
            list(self.callbacks.map(self.close, lost))
            self.call("kv/txn", success=[{"request_delete_range": {"key": encode(f"claim/{each}")}} for each in lost])
        if free := {shard: encode(f"claim/{shard}") for shard in wanted if f"claim/{shard}" not in keys}:
            result = self.call(
                "kv/txn", compare=[{"key": key, "target": "CREATE", "create_revision": 0} for key in free.values()],
                success=[{"request_put": {"key": key, "value": encode(self.name), "lease": self.lease}}
                         for key in free.values()])
            for shard in free if result.get("succeeded") else {}:
                self.tokens[shard] = result["header"]["revision"]
                self.openings[shard] = self.callbacks.submit(self.on_gained, shard, self.tokens[shard])
        return self.member in members

    def close(self, shard: int) -> None:
        self.openings.pop(shard).result()
        self.on_lost(shard, self.tokens.pop(shard))

    def run(self) -> None:
        for work in (self.renew, self.leave_on_request):
            threading.Thread(target=work, daemon=True).start()
        for _ in self.changes():
            if not self.reconcile():
                return


def reporter(event: str) -> Callable[[int, str], object]:
    return lambda shard, token: os.write(1, f"{event} shards {shard} {token} {time.monotonic_ns()}\n".encode())


if __name__ == "__main__":
    EtcdNode(sys.argv[1], sys.argv[3], int(sys.argv[4]) // 1000, 12,
             lambda shard, members: members[shard % len(members)], reporter("gained"), reporter("lost")).run()
