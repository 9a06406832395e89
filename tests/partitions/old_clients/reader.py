#!/usr/bin/env python3
"""Reads the entries under "large/" with a released Python client. ../large_values.py describes the output."""
import sys
import zlib

import kvorum


def main(endpoints: str) -> None:
    with kvorum.Client(endpoints, timeout=60) as client, kvorum.Cache(client) as cache:
        for event in client.watch(prefix="large/"):
            print("watch", event.key, zlib.crc32(event.value) if event.type == "put" else "deleted", flush=True)
            if event.key == "large/~end":
                break
        for listed in client.list("large/"):
            entry = client.get(listed.key)
            assert entry is not None
            print("list", listed.key, zlib.crc32(listed.value))
            print("get", entry.key, zlib.crc32(entry.value))
        assert cache.check_copy(60), "the copy differs from the controller's"
        for key, cached in cache.snapshot().entries.items():
            print("cache", key, zlib.crc32(cached.value))


if __name__ == "__main__":
    main(*sys.argv[1:])
