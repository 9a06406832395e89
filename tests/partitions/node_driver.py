#!/usr/bin/python3
"""Runs the Python library's nodes for fleet.py, which describes the protocol."""
import functools
import os
import socket
import sys
import threading
import time

import kvorum


def emit(*words: object) -> None:
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


class Driver:
    def __init__(self, client: kvorum.Client, node_id: int, address: str, lease: float) -> None:
        self.client, self.refused = client, -1
        self.delays: dict[str, float] = {}
        self.may_close = threading.Event()
        self.may_close.set()
        self.shards = kvorum.Node(client, id=node_id, address=address, topics=["shards"], lease=lease,
                                  on_gained=self.on_gained, on_lost=self.on_lost)
        self.counters = kvorum.ReplicatedNode(client, id=node_id + 100, address=address, topics=["counters"],
                                              on_gained=self.on_gained, on_lost=self.on_lost)

    @functools.cached_property
    def router(self) -> kvorum.Router:
        return kvorum.Router(self.client, "shards").open()

    def work(self, callback: str, topic: str) -> None:
        time.sleep(self.delays.get(callback, 0) if topic == "shards" else 0)

    def on_gained(self, grant: kvorum.Grant) -> None:
        if grant.partition == self.refused:
            raise OSError("the test refuses this partition")
        emit("gained", *grant, time.monotonic_ns())
        self.work("gained", grant.topic)

    def on_lost(self, grant: kvorum.Grant) -> None:
        self.may_close.wait()
        self.work("lost", grant.topic)
        emit("lost", *grant, time.monotonic_ns())

    def answer(self, words: list[str]) -> list[object]:
        match words:
            case ["owned", topic, count]:
                node = self.shards if topic == "shards" else self.counters
                grants = (node.grant_of(topic, partition) for partition in range(int(count)))
                return [time.monotonic_ns(), *(grant.token if grant else -1 for grant in grants)]
            case ["route", key]:
                return [self.router.partition_for(key), self.router.address_for(key)]
            case ["epoch"]:
                return [self.counters.epoch]
            case ["errors"]:
                return [self.shards.error or "", self.counters.error or ""]
            case ["refuse", partition]:
                self.refused = int(partition)
            case ["delay", callback, milliseconds]:
                self.delays[callback] = int(milliseconds) / 1000
            case ["block"]:
                self.may_close.clear()
            case ["unblock"]:
                self.may_close.set()
            case [report, partition, token, follower, epoch]:
                grant, isr = kvorum.Grant("counters", int(partition), int(token)), self.counters.isr
                if report == "caught-up":
                    isr.caught_up(grant, int(follower), int(epoch))
                elif report == "lagging":
                    isr.lagging(grant, int(follower))
                elif report == "recovered":
                    isr.recovered(grant)
                return list(isr.required_replicas(grant) or ())
        return []


def main(node_id: str, port: str, endpoints: str, lease_ms: str) -> None:
    with socket.create_server(("127.0.0.1", int(port))), kvorum.Client(endpoints) as client:
        driver = Driver(client, int(node_id), f"127.0.0.1:{port}", int(lease_ms) / 1000)
        with driver.counters, driver.shards:
            while (words := sys.stdin.readline().split()) not in ([], ["stop"]):
                emit("=", *driver.answer(words))


if __name__ == "__main__":
    main(*sys.argv[1:])
