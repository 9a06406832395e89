"""Checks the HTTP/2 frames that a subscriber sends. RFC 9113 §4.1 and §6 describe their format."""
import re
import struct
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from driver import Driver
from harness import Quorum, Relay, say

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
SETTINGS, PING, WINDOW_UPDATE = 4, 6, 8
ACK, SETTINGS_INITIAL_WINDOW_SIZE, DEFAULT_WINDOW_BYTES = 1, 4, 65_535
COMMITS = 30
MIN_WINDOW_BYTES = 4_000_000
MIN_KEEPALIVE_S = 10  # of all libraries


class Frame(NamedTuple):
    kind: int
    flags: int
    stream: int
    payload: bytes


def frames_of(sent: bytes) -> Iterator[Frame]:
    at = len(PREFACE)
    while (end := at + 9 + int.from_bytes(sent[at:at + 3])) <= len(sent):
        kind, flags, stream = struct.unpack_from(">BBI", sent, at + 3)
        yield Frame(kind, flags, stream, sent[at + 9:end])
        at = end


def usable_window(frames: list[Frame]) -> int:
    """Returns how many bytes the client has allowed on one stream, which the connection's window also limits."""
    stream = connection = DEFAULT_WINDOW_BYTES
    for frame in frames:
        if frame.kind == SETTINGS:
            stream = dict(struct.iter_unpack(">HI", frame.payload)).get(SETTINGS_INITIAL_WINDOW_SIZE, stream)
        elif frame.kind == WINDOW_UPDATE and frame.stream == 0:
            connection += int.from_bytes(frame.payload)
    return min(stream, connection)


def check_subscriber_frames(quorum: Quorum, writer: Driver, command: list[str | Path]) -> None:
    """A subscriber does not probe the bandwidth, and has a window that is large enough without that."""
    with Relay(quorum.endpoints.split(",")[0]) as relay:
        relay.recordings = []
        start = time.monotonic()
        watch = Driver(quorum, [*command, relay.address, "unary"]).send("watch", "frames", "k", True, None, False)
        assert watch.reply()[0] == "batch"
        for number in range(COMMITS):
            value = f"value-{number}"
            writer.send("put", "frames", "k", value, None, None, None).result()
            assert f",{value}," in watch.reply()[-1]
        (sent,) = [bytes(sent) for sent, received in relay.recordings if value.encode() in received]
        keepalives = (time.monotonic() - start) // MIN_KEEPALIVE_S
    frames = list(frames_of(sent))
    pings, window = sum(frame.kind == PING and not frame.flags & ACK for frame in frames), usable_window(frames)
    say(f"a subscriber has sent {pings} pings during {COMMITS} commits, and has a window of {window} bytes")
    assert window >= MIN_WINDOW_BYTES, "a snapshot over a long link would wait for window updates"
    # client/cpp/src/channels.cc explains this exception. The version is in the header user-agent.
    cpp_version = re.search(rb"grpc-c\+\+/1\.(\d+)", sent)
    if cpp_version is None or int(cpp_version[1]) >= 83:
        assert pings <= keepalives, "the subscriber measures the bandwidth"
