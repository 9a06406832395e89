#!/usr/bin/env python3
"""Replicated counters, one for each partition of the topic "counters". POST /PARTITION to its leader increments one.

The counters are in memory, so they last as long as an in-sync replica does. A real service would replicate a log.
"""
import argparse
import collections
import contextlib
import dataclasses
import http.client
import os
import threading
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import kvorum

TOPIC = "counters"
CALL_TIMEOUT_S = 1.0
REPAIR_INTERVAL_S = 0.5


@dataclasses.dataclass
class Replica:
    state: tuple[int, int] = (-1, 0)  # the token of the leader that wrote it, and the count
    lock: threading.Lock = dataclasses.field(default_factory=threading.Lock)


class Store:
    def __init__(self, client: kvorum.Client, node_id: int, address: str) -> None:
        self.id = node_id
        self.replicas: dict[int, Replica] = collections.defaultdict(Replica)
        self.replicas_lock = threading.Lock()
        self.node = kvorum.ReplicatedNode(client, id=node_id, address=address, topics=[TOPIC], on_gained=self.lead)

    def replica(self, partition: int) -> Replica:
        with self.replicas_lock:
            return self.replicas[partition]

    def lead(self, grant: kvorum.Grant) -> None:
        replica = self.replica(grant.partition)
        with replica.lock:
            replica.state = max(replica.state, (grant.token, replica.state[1]))
        threading.Thread(target=self.repair, args=(grant,), daemon=True).start()

    def increment(self, partition: int) -> int | None:
        """Returns the new count once all required replicas have it."""
        if (grant := self.node.grant_of(TOPIC, partition)) is None:
            return None
        replica = self.replica(partition)
        with replica.lock:
            token, count = replica.state
            required = self.node.isr.required_replicas(grant)
            if required is None or token != grant.token:
                return None
            replica.state = token, count + 1
            return count + 1 if all(self.copy(grant, follower) for follower in required - {self.id}) else None

    def repair(self, grant: kvorum.Grant) -> None:
        """Brings followers back into the ISR, for as long as this node leads."""
        loss = self.node.loss_of(grant)
        while not loss.wait(REPAIR_INTERVAL_S) and (topic := self.node.snapshot().topics.get(TOPIC)):
            self.node.isr.recovered(grant)  # a counter needs no repair after an unclean election
            partition = topic.partitions[grant.partition]
            for follower in set(partition.replicas) - {self.id, *partition.isr}:
                with self.replica(grant.partition).lock:
                    self.copy(grant, follower)

    def copy(self, grant: kvorum.Grant, follower: int) -> bool:
        """Sends the count to a follower. The caller holds the lock, so no write can come before the report."""
        count = self.replica(grant.partition).state[1]
        with contextlib.suppress(KeyError, OSError, http.client.HTTPException):
            endpoint = self.node.snapshot().brokers[follower].endpoints[0]
            with contextlib.closing(http.client.HTTPConnection(endpoint.host, endpoint.port, CALL_TIMEOUT_S)) as peer:
                peer.request("POST", f"/{grant.partition}/{grant.token}/{count}")
                if (response := peer.getresponse()).status == HTTPStatus.OK:
                    self.node.isr.caught_up(grant, follower, int(response.read()))
                    return True
        self.node.isr.lagging(grant, follower)
        return False

    def accept(self, partition: int, token: int, count: int) -> int | None:
        """Stores a leader's count, unless a later leader has written. Returns this process's broker epoch."""
        replica = self.replica(partition)
        with replica.lock:
            replica.state = max(replica.state, (token, count))
            return self.node.epoch if replica.state[0] == token else None


class Handler(BaseHTTPRequestHandler):
    store: Store

    def do_POST(self) -> None:
        match [int(part) if part.isdecimal() else part for part in self.path.split("/")[1:]]:
            case [int(partition)]:
                result = self.store.increment(partition)
            case [int(partition), int(token), int(count)]:
                result = self.store.accept(partition, token, count)
            case _:
                return self.send_error(HTTPStatus.NOT_FOUND)
        self.send_response(HTTPStatus.SERVICE_UNAVAILABLE if result is None else HTTPStatus.OK)
        self.end_headers()
        self.wfile.write(b"try again, at the partition's leader\n" if result is None else b"%d\n" % result)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("id", type=int, help="register with this broker id")
    parser.add_argument("address", help="listen on this HOST:PORT, which other nodes must be able to reach")
    parser.add_argument("--endpoints", default=os.environ.get("KVORUM_ENDPOINTS", "localhost:7400"))
    args = parser.parse_args()
    with kvorum.Client(args.endpoints) as client:
        Handler.store = Store(client, args.id, args.address)
        host, _, port = args.address.rpartition(":")
        threading.Thread(target=ThreadingHTTPServer((host, int(port)), Handler).serve_forever, daemon=True).start()
        Handler.store.node.run()


if __name__ == "__main__":
    main()
