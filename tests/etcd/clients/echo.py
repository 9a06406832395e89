"""Holds a lock with python-etcd3, and copies each value of the key "ping" to a key under its lease.

Usage: echo.py PORT USER PASSWORD

That library logs in only once, and leaves it to its caller to repeat calls and to reopen watches.
"""
import importlib
import os
import sys
import threading
import time
from typing import Callable


def repeat(action: Callable[[], object], pause_s: float) -> None:
    while True:
        try:
            action()
        except Exception as error:  # the library raises its own errors and those of gRPC
            print(repr(error), flush=True)
        time.sleep(pause_s)


def main() -> None:
    os.environ["PROTOCOL_BUFFERS_PYTHON_IMPLEMENTATION"] = "python"  # the library's generated code is old
    port, user, password = sys.argv[1:]
    client = importlib.import_module("etcd3").client("127.0.0.1", int(port), user=user, password=password, timeout=10)
    # gRPC refuses call credentials without TLS. The token is also in the metadata of each call.
    client.call_credentials = client.watcher._credentials = None
    lock = client.lock("python", ttl=30)
    assert lock.acquire()
    threading.Thread(target=repeat, args=(lock.refresh, 1), daemon=True).start()

    def echo() -> None:
        events, cancel = client.watch("ping", start_revision=1)
        try:
            for event in events:
                client.put("pong/python", event.value, lease=lock.lease)
        finally:
            cancel()

    repeat(echo, 0.2)


if __name__ == "__main__":
    main()
