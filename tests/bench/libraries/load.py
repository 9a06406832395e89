#!/usr/bin/env python3
"""The load of library_bench.py on the Python library's AsyncClient, with one task for each caller."""
import asyncio
import sys
import time

import kvorum

VALUE = b"v" * 256


async def measure(endpoints: str, work: str, callers: int, seconds: float) -> None:
    times: list[float] = []
    failures: list[kvorum.CallError] = []

    async def call_until(end: float, keys: list[str]) -> None:
        while (start := time.monotonic()) < end:
            keys.reverse()
            try:
                await (client.put(keys[0], VALUE) if work == "put" else client.get(keys[0]))
                times.append(time.monotonic() - start)
            except kvorum.CallError as error:
                failures.append(error)

    async with kvorum.AsyncClient(endpoints, timeout=60) as client:
        all_keys = [[f"bench-a{caller}", f"bench-b{caller}"] for caller in range(callers)]
        for side in range(2):
            await asyncio.gather(*[client.put(keys[side], VALUE) for keys in all_keys])
        begin = time.monotonic()
        await asyncio.gather(*[call_until(begin + seconds, keys) for keys in all_keys])
        rate = len(times) / (time.monotonic() - begin)
    ordered = sorted(times) or [0.0]
    print(rate, ordered[len(ordered) // 2] * 1e3, ordered[len(ordered) * 99 // 100] * 1e3, len(failures))


if __name__ == "__main__":
    asyncio.run(measure(sys.argv[1], sys.argv[2], int(sys.argv[3]), float(sys.argv[4])))
