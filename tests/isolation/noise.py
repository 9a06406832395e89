#!/usr/bin/env python3
"""Careless clients. Usage: noise.py BIN_DIR NAME CERTIFICATES ADDRESS SCALE

Each client is a generator that yields once it is at full strength, and then continues until it is killed.
"""
import contextlib
import itertools
import resource
import socket
import sys
import threading
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import grpc
from tenants import Tenant, outcome, v1

Client = Callable[[Tenant, float], Iterator[object]]
CLIENTS: dict[str, Client] = {}
MAX_CONNECTIONS = 2000  # leaves a share that fits all the other clients, which have one address
FIVE_MINUTES = {"seconds": 300}
HUGE_NAME = "n" * 4_000_000


def client(function: Client) -> Client:
    CLIENTS[function.__name__] = function
    return function


def times(count: int, scale: float) -> range:
    return range(max(int(count * scale), 2))


def hold(calls: list[Any]) -> Iterator[object]:
    yield calls
    threading.Event().wait()


def watch(tenant: Tenant, **entries: Any) -> Any:
    return tenant.stream("Subscribe", filter={"kinds": ["entry"], "entries": [{"namespace": tenant.user, **entries}]})


def drain(call: Any) -> Iterator[object]:
    with contextlib.suppress(grpc.RpcError):
        yield from call


@client
def waiting_reads(tenant: Tenant, scale: float) -> Iterator[object]:
    read: dict[str, Any] = {"namespace": tenant.user, "key": "k", "options": {"min_position": tenant.far_future()}}
    yield from hold([tenant.start("Get", **read) for _ in times(20_500, scale)])


@client
def cancelled_reads(tenant: Tenant, scale: float) -> Iterator[object]:
    read: dict[str, Any] = {"namespace": tenant.user, "key": "k", "options": {"min_position": tenant.far_future()}}
    while True:
        calls = [tenant.start("Get", **read) for _ in times(500, scale)]
        tenant.ask("DescribeQuorum")
        yield [call.cancel() for call in calls]


@client
def subscriptions(tenant: Tenant, scale: float) -> Iterator[object]:
    yield from hold([watch(tenant) for _ in times(10_100, scale)])


@client
def filters(tenant: Tenant, scale: float) -> Iterator[object]:
    yield from hold([watch(tenant, prefix=f"job{i}", exact=True) for i in times(1_100, scale)])


@client
def unread_subscriptions(tenant: Tenant, scale: float) -> Iterator[object]:
    tenant.fill(tenant.user, 50, 60_000)
    yield from hold([watch(tenant) for _ in times(4_500, scale)])


@client
def small_subscriptions(tenant: Tenant, scale: float) -> Iterator[object]:
    tenant.fill(tenant.user, len(times(50_000, scale)), 100)
    while True:
        calls = [watch(tenant, prefix="k1", exact=True) for _ in times(100, scale)]
        yield [(outcome(call), call.cancel()) for call in calls]


@client
def huge_names(tenant: Tenant, scale: float) -> Iterator[object]:
    calls = []
    for i in times(200, scale):
        calls.append(tenant.stream("Subscribe", filter={"topic_names": [f"{i}{HUGE_NAME}"]}))
        outcome(calls[-1])
    for i in itertools.count():
        yield tenant.ask("Get", key=f"{i}{HUGE_NAME}")


@client
def refused_names(tenant: Tenant, _scale: float) -> Iterator[object]:
    topics = [v1.NewTopic(name=f"t{i}") for i in range(25_000)]
    while True:
        calls = [tenant.start("CreateTopics", topics=topics[:count]) for count in (25_000, 1_000) * 4]
        yield [outcome(call) for call in calls]


@client
def large_replies(tenant: Tenant, _scale: float) -> Iterator[object]:
    refused = [v1.NewTopic(name=f"t{i}".ljust(249, "x")) for i in range(999)]
    for i in itertools.count():
        yield tenant.ask("CreateTopics", topics=[v1.NewTopic(name=f"{tenant.user}_{i}"), *refused],
                         options={"request_id": str(uuid.uuid4())})


@client
def request_ids(tenant: Tenant, scale: float) -> Iterator[object]:
    while True:
        writes = [{"put_entry": {"namespace": tenant.user, "key": "k", "options": {"request_id": str(uuid.uuid4())}}}
                  for _ in times(1_000, scale)]
        yield list(drain(tenant.pipeline([v1.WriteRequest(writes=writes)])))


@client
def dry_runs(tenant: Tenant, _scale: float) -> Iterator[object]:
    topic = {"name": f"{tenant.user}_t", "partition_count": 10_000}
    write = {"commit": {"operations": [{"create_topics": {"topics": [topic]}}], "options": {"validate_only": True}}}
    while True:
        yield from drain(tenant.pipeline([v1.WriteRequest(writes=[write] * 1000)] * 3))


@client
def unread_pipelines(tenant: Tenant, scale: float) -> Iterator[object]:
    message = v1.WriteRequest(writes=[{"put_entry": {"namespace": "quiet", "key": "k" * 120}}] * 1000)

    def messages() -> Iterator[v1.WriteRequest]:
        yield from [message] * 6
        threading.Event().wait()

    yield from hold([tenant.pipeline(messages()) for _ in times(200, scale)])


@client
def lock_waits(tenant: Tenant, scale: float) -> Iterator[object]:
    yield from hold([tenant.start("AcquireLock", session_id=session, namespace=tenant.user, key="lock",
                                  wait_timeout=FIVE_MINUTES)
                     for session in tenant.open_sessions(len(times(5_100, scale)))])


@client
def broker_waits(tenant: Tenant, scale: float) -> Iterator[object]:
    position = tenant.call("Put", namespace=tenant.user, key="k").header.committed
    yield from hold([tenant.start("AwaitApplied", position=position, wait=v1.WAIT_APPLIED_BY_ALL,
                                  wait_timeout=FIVE_MINUTES) for _ in times(5_100, scale)])


@client
def page_tokens(tenant: Tenant, _scale: float) -> Iterator[object]:
    tenant.fill(tenant.user, 3, 1)
    while True:
        tenant.ask("Put", namespace=tenant.user, key="k")
        yield tenant.ask("List", namespace=tenant.user, page={"page_size": 1})


@client
def stalled_backups(tenant: Tenant, _scale: float) -> Iterator[object]:
    tenant.fill(tenant.user, 150, 60_000)
    yield from hold([tenant.stream("DownloadBackup") for _ in range(5)])


@client
def connections(tenant: Tenant, _scale: float) -> Iterator[object]:
    """Connects from a loopback address of its own, because connections are charged to their address."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    host, port = tenant.address.rsplit(":", 1)
    while True:
        with contextlib.ExitStack() as stack:
            opened = []
            for _ in range(MAX_CONNECTIONS + 50):
                with contextlib.suppress(ConnectionError):
                    connection = socket.create_connection((host, int(port)), None, ("127.0.0.2", 0))
                    opened.append(stack.enter_context(connection))
            yield opened
            with contextlib.suppress(ConnectionError):
                opened[0].recv(1)  # until the controller closes idle connections


def user_of(name: str) -> str:
    return name.replace("_", "-")


def main() -> None:
    name, certificates, address, scale = sys.argv[1:]
    steps = CLIENTS[name](Tenant(Path(certificates), user_of(name), address), float(scale))
    next(steps)
    print("ready", flush=True)
    for _ in steps:
        pass


if __name__ == "__main__":
    main()
