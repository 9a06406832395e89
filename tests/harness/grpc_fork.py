"""Detects a version of gRPC for Python with which a process cannot fork."""
import sys

import grpc

# Debian 13's python3-grpcio waits for its own poller thread before a fork, with or without Kvorum's client.
FORK_HANGS = grpc.__version__.startswith("1.51.") and sys.version_info >= (3, 13)
