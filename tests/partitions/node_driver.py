#!/usr/bin/env python3
"""Runs the Python library's nodes for fleet.py, which describes the protocol."""
import ctypes
import functools
import gc
import os
import signal
import socket
import sys
import threading
import time

import grpc

import kvorum
from kvorum.methods import Methods


def emit(*words: object) -> None:
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


def disturb(command: str) -> list[object]:
    """Runs the commands that must not close the witness's socket."""
    if command == "spawn":
        streams = [(os.POSIX_SPAWN_OPEN, number, os.devnull, os.O_RDWR, 0) for number in range(3)]
        return [os.posix_spawnp("sleep", ["sleep", "60"], os.environ, file_actions=streams)]
    if command == "fork":
        if (child := os.fork()) == 0:
            sys.exit()  # leaves the nodes' `with` blocks
        return [os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])]
    signal.signal(signal.SIGUSR1, lambda *_: None)
    for thread in os.listdir("/proc/self/task"):
        ctypes.CDLL(None).tgkill(os.getpid(), int(thread), signal.SIGUSR1)
    gc.collect()
    return []


class Entries:
    """Runs the commands that use no node."""

    def __init__(self, endpoints: str, timeout: float) -> None:
        self.client = kvorum.Client(endpoints, timeout=timeout)
        self.ttl, method = timeout, Methods.put_entry
        channel = grpc.insecure_channel(endpoints.split(",")[0], [("grpc.enable_http_proxy", 0)])
        self.stub = channel.unary_unary(method.path, method.request.SerializeToString, method.response.FromString)

    def watch(self, key: str) -> None:
        with self.client.watch(key) as events:
            for event in events:
                emit("saw", event.text)

    def answer(self, words: list[str]) -> list[object]:
        start = time.monotonic_ns()
        match words:
            case ["lock", key]:
                self.lock = kvorum.Lock(self.client, f"{key}-lock", ttl=self.ttl)
                self.lock.acquire()
                threading.Thread(target=self.watch, args=(key,), daemon=True).start()
            case ["put", key, value]:
                self.client.put(key, value, guard=self.lock.guard)
            case ["time", "library"]:
                self.client.put("timed", "")
            case ["time", "stub"]:
                self.stub(kvorum.v1.PutEntryRequest(key="timed"))
        return [time.monotonic_ns() - start]


class Driver:
    def __init__(self, client: kvorum.Client, node_id: int, address: str, lease: float, traits: str) -> None:
        self.client, self.refused, self.hung = client, -1, -1
        self.hung_changed, self.watches_losses = threading.Condition(), "watches" in traits
        self.delays: dict[str, float] = {}
        self.may_close = threading.Event()
        self.may_close.set()
        self.shards = kvorum.Node(
            client, id=None if "ephemeral" in traits else node_id, name=f"node-{node_id}", address=address,
            topics=["shards"], lease=lease, prepare_timeout=lease, stop_timeout=lease,
            concurrency=4 if "concurrent" in traits else 1, on_gained=self.on_gained, on_lost=self.on_lost,
            on_prepare=self.on_prepare if "prepares" in traits else None,
            witness=os.environ.get("NODE_WITNESS"), capacity=float(os.environ.get("NODE_CAPACITY", 0)),
            on_cancelled=lambda shard: emit("cancelled", shard.partition))
        self.counters = kvorum.ReplicatedNode(client, id=node_id + 100, address=address, topics=["counters"],
                                              on_gained=self.on_gained, on_lost=self.on_lost)

    @functools.cached_property
    def router(self) -> kvorum.Router:
        return kvorum.Router(self.client, "shards").open()

    def work(self, callback: str, topic: str) -> None:
        if topic == "shards" and (delay := self.delays.get(callback)):
            time.sleep(delay)

    def hang(self, partition: int) -> None:
        with self.hung_changed:
            self.hung_changed.wait_for(lambda: self.hung != partition)

    def watch_loss(self, grant: kvorum.Grant, loss: kvorum.LossEvent) -> None:
        loss.wait()
        emit("ended", grant.token, time.monotonic_ns())

    def on_prepare(self, shard: kvorum.Shard) -> None:
        self.hang(shard.partition)
        self.work("prepare", shard.topic)
        emit("prepared", shard.partition)
        if shard.partition == self.refused:
            raise OSError("the test refuses this partition")

    def on_gained(self, grant: kvorum.Grant) -> None:
        if grant.partition == self.refused:
            raise OSError("the test refuses this partition")
        emit("gained", *grant, time.monotonic_ns())
        if grant.topic == "shards":
            if self.watches_losses:
                threading.Thread(target=self.watch_loss, args=(grant, self.shards.loss_of(grant)), daemon=True).start()
            self.hang(grant.partition)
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
            case ["guard"] if replicated := self.counters.grant_of("counters", 0):
                leader = replicated.guard.partition_leader
                return [leader.topic_id, leader.partition_index, leader.leader_epoch]
            case ["errors"]:
                return [self.shards.error or "", self.counters.error or ""]
            case ["refuse", partition]:
                self.refused = int(partition)
            case ["delay", callback, milliseconds]:
                self.delays[callback] = int(milliseconds) / 1000
            case ["hang", partition]:
                with self.hung_changed:
                    self.hung = int(partition)
                    self.hung_changed.notify_all()
            case ["key", key]:
                return [found.partition if (found := self.shards.grant_for("shards", key)) else -1]
            case ["load", partition, amount]:
                if held := self.shards.grant_of("shards", int(partition)):
                    self.shards.add_load(held, int(amount))
            case ["fork" | "spawn" | "interrupt" as command]:
                return disturb(command)
            case ["ready"]:
                return ["ready"] if self.shards.is_ready else []
            case ["proven"]:
                return ["proven"] if self.shards.is_proven else []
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


def main(node_id: str, port: str, endpoints: str, lease_ms: str, traits: str) -> None:
    with socket.create_server(("127.0.0.1", int(port))), kvorum.Client(endpoints) as client:
        driver = Driver(client, int(node_id), f"127.0.0.1:{port}", int(lease_ms) / 1000, traits)
        entries = functools.cache(lambda: Entries(endpoints, int(lease_ms) / 1000))
        with driver.counters, driver.shards:
            while (words := sys.stdin.readline().split()) not in ([], ["stop"]):
                emit("=", *(entries().answer if words[0] in ("lock", "put", "time") else driver.answer)(words))


if __name__ == "__main__":
    main(*sys.argv[1:])
