#!/usr/bin/python3
"""Runs operations of the Python library for failures_test.py, which describes the protocol."""
import os
import sys
import threading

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


def report(operation: str, endpoints: str, seconds: str) -> None:
    result = "fail"
    with kvorum.Client(endpoints, timeout=120) as client:
        try:
            run_until_failure(client, operation, float(seconds))
        except kvorum.CallError as error:
            is_unknown = operation in ("write", "voter") and error.outcome == "unknown"
            result = f"{'unknown' if is_unknown else 'fail'} {error}"
    os.write(1, f"{endpoints} {result}\n".encode())


if __name__ == "__main__":
    for line in sys.stdin:
        threading.Thread(target=report, args=line.split(), daemon=True).start()
