"""Makes a new stream begin like a read."""
import time
from typing import Iterable

from . import v1
from .outage import log

LEADER_WAIT_S = 3.0


class StreamStart:
    """Chooses SubscribeRequest.start for the attempts to get one snapshot. Used on the loop only."""

    def __init__(self, timeout: float) -> None:
        self._deadline = time.monotonic() + min(LEADER_WAIT_S, timeout / 2)
        self._tried: set[str] = set()
        self._is_local = False

    def note_failure(self, endpoint: str, candidates: Iterable[str]) -> None:
        """Stops to wait for a leader after the deadline, so that a program can start during an outage."""
        self._tried.add(endpoint)
        if not self._is_local and time.monotonic() >= self._deadline and self._tried.issuperset(candidates):
            self._is_local = True
            log.warning("no leader is reachable, so the stream may begin without other clients' latest writes")

    def options(self, last_position: v1.Position | None) -> v1.ReadOptions:
        consistency = v1.CONSISTENCY_LOCAL if self._is_local else v1.CONSISTENCY_LINEARIZABLE
        return v1.ReadOptions(consistency=consistency, min_position=last_position)
