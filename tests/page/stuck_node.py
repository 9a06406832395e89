#!/usr/bin/env python3
"""A node of the topic "shards" that never finishes opening partition 1. Usage: stuck_node.py ENDPOINTS"""
import os
import sys
import threading
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "client/python"))
import kvorum  # noqa: E402


def open_partition(grant: kvorum.Grant) -> None:
    if grant.partition == 1:
        threading.Event().wait()


parent = os.getppid()
with kvorum.Client(sys.argv[1]) as client, kvorum.Node(
        client, name="stuck", address="localhost:2", topics=["shards"], concurrency=2, on_gained=open_partition):
    while os.getppid() == parent:
        time.sleep(0.1)
    os._exit(0)  # leaving the block would wait for the callback
