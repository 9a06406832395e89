#!/usr/bin/env python3
"""Runs a ReplicatedNode that only prints the topic of each partition that it gains.

Usage: idle_replica.py ID HOST ENDPOINTS
"""
import socket
import sys

import kvorum

PORT = 9092


def main(node_id: str, host: str, endpoints: str) -> None:
    with socket.create_server((host, PORT)), kvorum.Client(endpoints) as client:
        with kvorum.ReplicatedNode(client, id=int(node_id), address=f"{host}:{PORT}",
                                   on_gained=lambda grant: print("gained", grant.topic, flush=True)):
            sys.stdin.read()


if __name__ == "__main__":
    main(*sys.argv[1:])
