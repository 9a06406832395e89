"""Waits for a state that another process does not announce."""
import time
from typing import Callable, TypeVar

T = TypeVar("T")


def wait_for(look: Callable[[], T | None], what: object = "a condition", timeout: float = 120,
             interval: float = 0.05) -> T:
    """Returns the first true result of `look`. `what` is converted to text only after a timeout."""
    deadline = time.monotonic() + timeout
    while not (found := look()):
        assert time.monotonic() < deadline, f"timed out after {timeout} s: {what}"
        time.sleep(interval)
    return found


def say(text: str) -> None:
    print(time.strftime("%H:%M:%S"), text, flush=True)
