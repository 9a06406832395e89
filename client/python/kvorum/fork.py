"""Detects a fork, after which the client's threads are gone and gRPC's state may be unusable."""
import contextlib
import os
from typing import Iterator

from .errors import ForkError

_active_calls: dict[object, int] = {}  # maps each gRPC call in progress to the process that started it


@contextlib.contextmanager
def active_call() -> Iterator[None]:
    """Records that a gRPC call is in progress. A forked child inherits the record and never removes it."""
    call = object()
    _active_calls[call] = pid = os.getpid()
    try:
        yield
    finally:
        if os.getpid() == pid:
            del _active_calls[call]


def check_grpc_is_usable() -> None:
    """Raises ForkError if this process was forked during a call, because gRPC then hangs or aborts."""
    if set(_active_calls.copy().values()) - {os.getpid()}:
        raise ForkError("this process was forked while a Kvorum call or stream was active, so gRPC cannot work in "
                        "it; close all clients before the fork, or use the 'spawn' start method")
