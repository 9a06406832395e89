#!/usr/bin/env python3
"""A node of the topic "shards" that keeps counting load on its partitions. Usage: loaded_node.py NAME ENDPOINTS"""
import os
import sys
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "client/python"))
import kvorum  # noqa: E402

parent = os.getppid()
with kvorum.Client(sys.argv[2]) as client, kvorum.Node(
        client, name=sys.argv[1], address="localhost:2", topics=["shards"], capacity=os.cpu_count() or 1,
        on_prepare=lambda shard: None) as node:
    while os.getppid() == parent:
        for partition in range(3):
            if grant := node.grant_of("shards", partition):
                node.add_load(grant, 10)
        time.sleep(0.1)
