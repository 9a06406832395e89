#!/usr/bin/env python3
"""Runs operations of the Python library for failures_test.py, which describes the protocol."""
import contextlib
import math
import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import kvorum
from kvorum import v1


def run_until_failure(client: kvorum.Client, operation: str, seconds: float) -> None:
    match operation:
        case "read" | "pair":
            while True:
                client.get_entry(v1.GetEntryRequest(key="key"))
        case "write":
            while True:
                client.put_entry(v1.PutEntryRequest(key="key"))
        case "voter":
            while True:
                client.add_voter(v1.AddVoterRequest())
        case "lock":
            kvorum.Lock(client, "key", ttl=120).acquire()
        case "session":
            with kvorum.Session(client, ttl=seconds) as session:
                session.wait_lost()
        case "watch":
            list(client.watch("key"))
        case "replica":
            with kvorum.Subscription(client, v1.SubscribeRequest(broker_id=1)) as updates:
                list(updates)
        case "node" | "lease":
            kvorum.Node(client, address="localhost:1", topics=["shards"], lease=seconds).run()
        case "broker" | "heartbeat":
            with kvorum.Broker(kvorum.BrokerSession(client, v1.RegisterBrokerRequest(broker_id=1))) as broker:
                list(broker)


def run_condition(client: kvorum.Client, condition: str) -> str:
    match condition:
        case "slow_link":
            client.put("key", "")
        case "full_link":
            with contextlib.ExitStack() as watches:
                for _ in range(4):
                    watches.enter_context(client.watch("key"))
                client.put("key", "")
        case "held_link":
            with ThreadPoolExecutor(8) as threads:
                list(threads.map(lambda _: client.put("key", ""), range(80)))
        case "many_keys":
            client.get_many(map(str, range(1001)))
        case "zero_limit":
            client.scan(limit=0)
        case "minus_load" | "nan_load":
            node = kvorum.Node(client, address="localhost:1", topics=["shards"])
            node.add_load(kvorum.Grant("shards", 0, 1), -1 if condition == "minus_load" else math.nan)
        case _:
            return "absent"
    return "ok"


def report(operation: str, endpoints: str, seconds: str) -> None:
    result = "fail"
    is_condition = "_" in operation
    with kvorum.Client(endpoints, timeout=float(seconds) if is_condition else 120) as client:
        try:
            if is_condition:
                result = run_condition(client, operation)
            else:
                run_until_failure(client, operation, float(seconds))
        except ValueError as error:
            result = f"fail {error}"
        except kvorum.CallError as error:
            is_unknown = operation in ("write", "voter") and error.outcome == "unknown"
            result = f"{'unknown' if is_unknown else 'fail'} {error}"
    os.write(1, f"{endpoints} {result}\n".encode())


if __name__ == "__main__":
    for line in sys.stdin:
        threading.Thread(target=report, args=line.split(), daemon=True).start()
