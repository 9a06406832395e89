#!/usr/bin/env python3
"""Increments the entry "count" under a lock until the entry "done" exists.

Each turn prints "held COUNT TOKEN START END". The write has no guard, so a second holder would repeat a count.
"""
import sys
import time

import kvorum


def main(endpoints: str) -> None:
    with kvorum.Client(endpoints, timeout=60) as client:
        while client.get("done") is None:
            with kvorum.Lock(client, "count-lock", ttl=20) as lock:
                start, entry = time.monotonic_ns(), client.get("count")
                count = int(entry.value) + 1 if entry else 1
                time.sleep(0.1)  # the lock is held most of the time, and so during each restart
                client.put("count", str(count))
                print("held", count, lock.number, start, time.monotonic_ns(), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
