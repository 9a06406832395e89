"""Checks that concurrent puts and gets of one key are linearizable."""
import itertools
import threading
import time
from typing import NamedTuple

from checker import Checker


class Operation(NamedTuple):
    """The order of the fields sorts a read behind the write that it has seen."""
    version: int
    is_read: bool
    value: str
    start: float
    end: float


def use_register(checker: Checker, name: str, may_end: threading.Event) -> list[Operation]:
    history = []
    for number in itertools.count():
        value, start = f"{name}-{number}", time.monotonic()
        (version,) = checker.send("put", "register", value, None, None, None).result()
        between = time.monotonic()
        history.append(Operation(int(version), False, value, start, between))
        value, version = checker.send("get", "register").result()
        history.append(Operation(int(version), True, value, between, time.monotonic()))
        if may_end.wait(0.01):
            break
    return history


def check_linearizable(history: list[Operation]) -> None:
    """The versions give the only possible order, which must agree with the values and with real time."""
    latest_start, written = 0.0, None
    for operation in sorted(history):
        if operation.is_read:
            assert written == (operation.version, operation.value), f"{operation} read no acknowledged write"
        else:
            assert not written or written[0] < operation.version, f"{operation} shares its version"
            written = operation.version, operation.value
        latest_start = max(latest_start, operation.start)
        assert latest_start < operation.end, f"{operation} ended before an earlier one began"
