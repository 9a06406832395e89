"""Runs in a pod. Waits until one node of the example service serves all shards of another, and then prints a report.

Usage: takeover.py SHARD_COUNT VICTIM SURVIVOR     the last two are HOST:PORT
The report has the times of one monotonic clock, in seconds.
"""
import collections
import contextlib
import http.client
import json
import sys
import threading
import time
import zlib
from http import HTTPStatus

POLL_S = 0.02


def serves(address: str, key: str) -> bool:
    with contextlib.closing(http.client.HTTPConnection(address, timeout=10)) as connection:
        connection.request("GET", key)
        response = connection.getresponse()
        response.read()
        return response.status == HTTPStatus.OK


def watch_victim(address: str, key: str, report: dict[str, float]) -> None:
    """The kernel resets the connections of a process that has exited. A frozen one only stops answering."""
    while "exit" not in report:
        try:
            if serves(address, key):
                report["last_answer"] = time.monotonic()
        except ConnectionError:
            report["exit"] = time.monotonic()
        except (TimeoutError, http.client.HTTPException):
            pass
        time.sleep(POLL_S)


def main() -> None:
    shard_count, victim, survivor = int(sys.argv[1]), sys.argv[2], sys.argv[3]
    keys = {zlib.crc32(f"/{number}".encode()) % shard_count: f"/{number}" for number in range(100 * shard_count)}
    waiting = collections.deque(key for key in keys.values() if serves(victim, key))
    report = {"shards": len(waiting), "last_answer": time.monotonic()}
    threading.Thread(target=watch_victim, args=(victim, waiting[0], report), daemon=True).start()
    print("started", flush=True)
    while waiting:
        if serves(survivor, waiting[0]):
            waiting.popleft()
            report["last_takeover"] = time.monotonic()
            report.setdefault("first_takeover", report["last_takeover"])
        else:
            waiting.rotate()
            time.sleep(POLL_S)
    print(json.dumps(report.copy()), flush=True)


if __name__ == "__main__":
    main()
