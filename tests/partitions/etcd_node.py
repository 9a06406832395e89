#!/usr/bin/python3
"""Exclusive shards on etcd's JSON gateway, for hand_over_bench.py. It has the arguments and events of fleet.py.

Members and claims are keys with the node's lease. A watch on both triggers each hand-over.
"""
import base64
import http.client
import json
import sys
import threading
import time
from typing import Any

SHARDS = 12


def encode(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


ALL_KEYS = {"key": encode("a"), "range_end": encode("z")}


class EtcdNode:
    def __init__(self, node_id: str, endpoint: str, lease_s: int) -> None:
        self.endpoint, self.lease_s, self.member = endpoint, lease_s, f"member/{node_id}"
        self.lease = self.call("lease/grant", TTL=lease_s)["ID"]
        self.tokens: dict[int, str] = {}

    def send(self, path: str, **request: Any) -> http.client.HTTPResponse:
        connection = http.client.HTTPConnection(self.endpoint)
        connection.request("POST", f"/v3/{path}", json.dumps(request))
        return connection.getresponse()

    def call(self, path: str, **request: Any) -> Any:
        return json.load(self.send(path, **request))

    def renew(self) -> None:
        while True:
            time.sleep(self.lease_s / 3)
            self.call("lease/keepalive", ID=self.lease)

    def leave_on_request(self) -> None:
        input()
        self.call("kv/deleterange", key=encode(self.member))

    def reconcile(self) -> bool:
        """Releases and claims shards, with one transaction each. Returns False once this node has left."""
        keys = [base64.b64decode(each["key"]).decode() for each in self.call("kv/range", **ALL_KEYS).get("kvs", [])]
        members = [key for key in keys if key.startswith("member/")]
        wanted = {shard for shard in range(SHARDS) if members and members[shard % len(members)] == self.member}
        if lost := self.tokens.keys() - wanted:
            for shard in lost:
                print("lost shards", shard, self.tokens.pop(shard), time.monotonic_ns(), flush=True)
            self.call("kv/txn", success=[{"request_delete_range": {"key": encode(f"claim/{each}")}} for each in lost])
        if free := {shard: encode(f"claim/{shard}") for shard in wanted if f"claim/{shard}" not in keys}:
            result = self.call(
                "kv/txn", compare=[{"key": key, "target": "CREATE", "create_revision": 0} for key in free.values()],
                success=[{"request_put": {"key": key, "lease": self.lease}} for key in free.values()])
            for shard in free if result.get("succeeded") else {}:
                self.tokens[shard] = result["header"]["revision"]
                print("gained shards", shard, self.tokens[shard], time.monotonic_ns(), flush=True)
        return self.member in members

    def run(self) -> None:
        self.call("kv/put", key=encode(self.member), lease=self.lease)
        for work in (self.renew, self.leave_on_request):
            threading.Thread(target=work, daemon=True).start()
        for _ in self.send("watch", create_request=ALL_KEYS):
            if not self.reconcile():
                return


if __name__ == "__main__":
    EtcdNode(sys.argv[1], sys.argv[3], int(sys.argv[4]) // 1000).run()
