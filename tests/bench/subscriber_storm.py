#!/usr/bin/env python3
"""Lets many gRPC subscribers load a snapshot from the leader at once, and then resume far behind, during writes.

It fails if a stream ends or the leader changes. The times do not affect the exit code.
"""
import argparse
import asyncio
import sys
import time
from pathlib import Path

import grpc

TESTS = Path(__file__).resolve().parents[1]
sys.path += [str(TESTS), str(TESTS.parent / "client/python")]
import kvorum  # noqa: E402
from harness import Quorum  # noqa: E402
from kvorum import v1  # noqa: E402
from policy_bench import FLAGS, add_brokers  # noqa: E402

OPTIONS = [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1)]


async def storm(quorum: Quorum, address: str, count: int, request: v1.SubscribeRequest) -> str:
    """A subscriber has caught up when it sees a write that followed the start of its snapshot or its resumption."""
    start, longest, writes = time.monotonic(), 0.0, time.time_ns()

    async def follow() -> int:
        async with grpc.aio.insecure_channel(address, OPTIONS) as channel:
            subscribe = channel.unary_stream("/kvorum.v1.MetadataStreamService/Subscribe")
            size, marker, message = 0, b"", b""
            call = subscribe(request.SerializeToString(), timeout=120)
            async for message in call:
                if size < 1000:
                    marker = str(writes + 1).encode()
                size += len(message)
                if marker in message:
                    return size
            raise AssertionError(f"a stream ended after {time.monotonic() - start:.0f} s and {size} bytes: "
                                 f"{await call.code()} {await call.details()}, after {message[-120:]!r}")

    def write() -> float:
        before = time.monotonic()
        quorum.ctl("entry", "put", "storm", str(writes))  # in another process, because this one is saturated
        return time.monotonic() - before

    sizes = asyncio.gather(*(follow() for _ in range(count)))
    while not sizes.done():
        writes += 1
        longest = max(longest, await asyncio.to_thread(write))
        await asyncio.sleep(0.5)
    return f"{sum(await sizes) / 1e6:,.0f} MB in {time.monotonic() - start:.1f} s, longest write {longest:.2f} s"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bin_dir", type=Path)
    parser.add_argument("--subscribers", type=int, default=1000)
    parser.add_argument("--partitions", type=int, default=200_000)
    options = parser.parse_args()
    flags = [*FLAGS, "--stream-tail-max-bytes=1048576"]  # so that the resumed streams read the log
    with Quorum(options.bin_dir, flags=flags) as quorum, kvorum.Client(quorum.endpoints) as client:
        add_brokers(client)
        positions = [client.create_topics(v1.CreateTopicsRequest(topics=[
            v1.NewTopic(name=f"topic-{number}", partition_count=1000, replication_factor=3)])).header.committed
            for number in range(options.partitions // 1000)]
        leader, loop = quorum.leader(), asyncio.new_event_loop()
        for name, position in ("snapshot", None), ("resume", positions[0]):
            request = v1.SubscribeRequest(resume_from=position)
            outcome = loop.run_until_complete(storm(quorum, quorum.addresses[leader], options.subscribers, request))
            print(f"{name}: {outcome}", flush=True)
            assert quorum.leader() == leader, "the leader changed"
        status = Path(f"/proc/{quorum.nodes[leader].popen.pid}/status").read_text()
        print(f"peak memory of the leader: {int(status.split('VmHWM:')[1].split()[0]) >> 10} MiB")


if __name__ == "__main__":
    main()
