"""Logs failures that the client retries without raising an exception."""
import logging
import math
import time

QUIET_S = 2.0  # a normal failover is not worth a warning
REPEAT_S = 60.0

log = logging.getLogger("kvorum")


class OutageLog:
    """Warns when an operation has failed for QUIET_S, and then once per REPEAT_S. Not thread-safe."""

    def __init__(self, operation: str) -> None:
        self._operation = operation
        self._next_warning = math.inf
        self._has_warned = False

    def failed(self, error: object) -> None:
        now = time.monotonic()
        if self._next_warning == math.inf:
            self._next_warning = now + QUIET_S
        elif now >= self._next_warning:
            self._next_warning, self._has_warned = now + REPEAT_S, True
            log.warning("cannot %s: %s", self._operation, error)

    def succeeded(self) -> None:
        if self._has_warned:
            log.info("can %s again", self._operation)
        self._next_warning, self._has_warned = math.inf, False
