#!/usr/bin/env python3
"""A sharded HTTP service that counts visits. POST /KEY adds a visit, and GET /KEY returns their number.

Each node keeps the counters of its shards in memory, and redirects requests for other keys to their owner. It saves a
checkpoint every few seconds and when it gives a shard up. So a deploy loses no visit, and a crash only the last ones.
If the topic has standbys, each one follows the checkpoints of its shard, so little remains to load after a crash.
"""
import argparse
import asyncio
import contextlib
import dataclasses
import json
import logging
import os
import signal
from http import HTTPStatus

import kvorum

CHECKPOINT_INTERVAL_S = 5
REQUEST_TIMEOUT_S = 10

log = logging.getLogger("visits")


@dataclasses.dataclass
class Counters:
    """The state of one shard."""

    name: str  # of its checkpoint
    version: int = -1  # of the checkpoint that was loaded
    visits: dict[str, int] = dataclasses.field(default_factory=dict)
    has_changed: bool = False


class Checkpoints:
    """Stores each shard in a Kvorum entry, which holds up to 64 KiB.

    For more data, use a database that rejects a write with a lower `grant.token` than it has seen.
    """

    def __init__(self, client: kvorum.AsyncClient, namespace: str) -> None:
        self.client = client
        self.namespace = namespace

    async def load(self, counters: Counters) -> None:
        entry = await self.client.get(counters.name, namespace=self.namespace)
        if entry is not None and entry.version != counters.version:
            counters.version = entry.version
            counters.visits = json.loads(entry.value)

    async def save(self, counters: Counters, grant: kvorum.Grant) -> None:
        if not counters.has_changed:
            return
        counters.has_changed = False
        try:
            # The guard makes the write fail once another node owns the shard.
            value = json.dumps(counters.visits)
            await self.client.put(counters.name, value, namespace=self.namespace, guard=grant.guard)
        except kvorum.CallError as error:
            counters.has_changed = True
            log.warning("cannot save shard %d: %s", grant.partition, error)


class Service:
    def __init__(self, client: kvorum.AsyncClient, address: str, args: argparse.Namespace) -> None:
        self.topic = args.topic
        self.address = address
        self.checkpoints = Checkpoints(client, namespace=self.topic)
        self.shards: dict[int, Counters] = {}
        self.followers: dict[int, asyncio.Task[None]] = {}
        self.savers: dict[int, asyncio.Task[None]] = {}
        self.router = kvorum.Router(client, self.topic)
        self.node = kvorum.Node(client, name=args.name, address=address, topics=[self.topic], concurrency=16,
                                capacity=args.capacity, witness=args.witness,
                                on_prepare=self.prepare_shard, on_cancelled=self.drop_shard,
                                on_gained=self.open_shard, on_lost=self.close_shard)

    async def prepare_shard(self, shard: kvorum.Shard) -> None:
        """Does the slow part of the loading, while the previous owner still serves."""
        counters = Counters(f"{shard.partition}-of-{shard.partition_count}")
        await self.checkpoints.load(counters)
        self.shards[shard.partition] = counters
        self.followers[shard.partition] = asyncio.create_task(self.follow(counters))

    async def follow(self, counters: Counters) -> None:
        """Keeps a prepared shard current, because a standby can wait for a long time."""
        while True:
            await asyncio.sleep(CHECKPOINT_INTERVAL_S)
            with contextlib.suppress(kvorum.CallError):  # `open_shard` catches up
                await self.checkpoints.load(counters)

    async def drop_shard(self, shard: kvorum.Shard) -> None:
        self.followers.pop(shard.partition).cancel()
        del self.shards[shard.partition]

    async def open_shard(self, grant: kvorum.Grant) -> None:
        """Catches up, because the previous owner may have saved a checkpoint since the last load."""
        self.followers.pop(grant.partition).cancel()
        counters = self.shards.pop(grant.partition)  # if the loading fails, no other callback follows
        await self.checkpoints.load(counters)
        self.shards[grant.partition] = counters
        self.savers[grant.partition] = asyncio.create_task(self.save_regularly(counters, grant))
        log.info("serving shard %d with token %d", grant.partition, grant.token)

    async def save_regularly(self, counters: Counters, grant: kvorum.Grant) -> None:
        loss = asyncio.create_task(self.node.loss_of(grant).wait_async())
        while not loss.done():
            await self.checkpoints.save(counters, grant)
            await asyncio.wait([loss], timeout=CHECKPOINT_INTERVAL_S)

    async def close_shard(self, grant: kvorum.Grant) -> None:
        """The next owner opens the shard when this returns."""
        await self.savers.pop(grant.partition)
        await self.checkpoints.save(self.shards.pop(grant.partition), grant)
        log.info("closed shard %d", grant.partition)

    def answer(self, method: str, key: str) -> tuple[HTTPStatus, str]:
        """Does not await, so the shard cannot close between the check and the change."""
        if key == "/readyz":
            return (HTTPStatus.OK, "ready") if self.node.is_proven else (HTTPStatus.SERVICE_UNAVAILABLE, "not ready")
        grant = self.node.grant_for(self.topic, key)
        if grant is None:
            owner = self.router.address_for(key)
            if owner is None or owner == self.address:
                return HTTPStatus.SERVICE_UNAVAILABLE, "the shard is not open; try again"
            return HTTPStatus.TEMPORARY_REDIRECT, f"http://{owner}{key}"
        self.node.add_load(grant)
        counters = self.shards[grant.partition]
        if method == "POST":
            counters.visits[key] = counters.visits.get(key, 0) + 1
            counters.has_changed = True
        result = {"visits": counters.visits.get(key, 0), "node": self.address, "shard": grant.partition}
        return HTTPStatus.OK, json.dumps(result)

    async def handle(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Answers one HTTP request. A web framework would replace this method."""
        with contextlib.closing(writer):
            try:
                head = await asyncio.wait_for(reader.readuntil(b"\r\n\r\n"), REQUEST_TIMEOUT_S)
                method, path = head.decode().split()[:2]
            except (OSError, EOFError, ValueError, asyncio.TimeoutError, asyncio.LimitOverrunError):
                return
            status, body = self.answer(method, path)
            lines = [f"HTTP/1.0 {status.value} {status.phrase}"]
            if status is HTTPStatus.TEMPORARY_REDIRECT:
                lines.append(f"Location: {body}")
            writer.write("\r\n".join([*lines, "", f"{body}\n"]).encode())


async def serve(args: argparse.Namespace) -> None:
    tls = kvorum.Tls(args.tls_directory) if args.tls_directory else None
    host, _, port = args.address.rpartition(":")
    host = host.strip("[]")
    address = f"[{host}]:{port}" if ":" in host else args.address  # Kubernetes adds no brackets to an IPv6 address
    async with kvorum.AsyncClient(args.endpoints, tls=tls) as client:
        service = Service(client, address, args)
        for number in (signal.SIGINT, signal.SIGTERM):
            asyncio.get_running_loop().add_signal_handler(number, service.node.stop)
        # The server outlasts the node, because a stopping node serves until its successors are ready.
        async with service.router, await asyncio.start_server(service.handle, host, port), service.node:
            await service.node.wait_stopped_async()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("address", help="listen on this HOST:PORT, which other nodes must be able to reach")
    parser.add_argument("--topic", default="shards", help="serve this exclusive topic")
    parser.add_argument("--name", default="", help="show this name to operators instead of the host's")
    parser.add_argument("--capacity", metavar="N", type=float, default=os.environ.get("CAPACITY", "0"),
                        help="set the size relative to other nodes; the default is $CAPACITY")
    parser.add_argument("--witness", metavar="PATH", help="connect to `kvorumctl node witness PATH`")
    parser.add_argument("--endpoints", default=os.environ.get("KVORUM_ENDPOINTS", "localhost:7400"))
    parser.add_argument("--tls-directory", default=os.environ.get("KVORUM_TLS_DIRECTORY"))
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s")
    try:
        asyncio.run(serve(parser.parse_args()))
    except (kvorum.Error, OSError, ValueError) as error:
        parser.exit(1, f"error: {error}\n")


if __name__ == "__main__":
    main()
