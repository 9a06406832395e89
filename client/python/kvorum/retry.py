"""The retry loop that all calls share."""
import asyncio
import dataclasses
import enum
import functools
import math
import random
import time
from typing import Any, Iterator

from . import v1
from .endpoints import MAX_CONNECT_S, Endpoints
from .errors import CallError, Failure, classify

ATTEMPT_S = 3.0  # a node that hangs must not take the whole time of a call
# A retry needs this much time, or a tenth of the call's. If the deadline ended it, an error that is known would
# turn into an unknown outcome.
RETRY_RESERVE_S = 0.1


class Kind(enum.Enum):
    """Whether a request may be sent twice. The schema declares it for each method; see retry.proto."""

    READ = v1.RETRY_RULE_READ
    IDEMPOTENT = v1.RETRY_RULE_IDEMPOTENT
    ONCE = v1.RETRY_RULE_REQUEST_ID
    WRITE = v1.RETRY_RULE_NEVER


@dataclasses.dataclass
class Plan:
    path: str
    request: bytes
    kind: Kind
    deadline: float
    attempt_s: float
    pinned: str  # if set, there is one attempt, at this endpoint
    message: Any = None  # the parsed request, if its kind is ONCE
    may_batch: bool = False
    grows: bool = True  # a timeout doubles attempt_s, so that a large message can cross a slow link


class RetryAge:
    """Keeps WriteOptions.first_attempt_age_ms current in the attempts of one call."""

    def __init__(self, plan: Plan) -> None:
        self._message = plan.message
        self._first_lost: float | None = None
        if self._message is not None and self._message.options.HasField("first_attempt_age_ms"):
            self._first_lost = time.monotonic() - self._message.options.first_attempt_age_ms / 1000

    def is_needed(self) -> bool:
        return self._message is not None and self._first_lost is not None

    def note_lost(self, start: float) -> None:
        if self._first_lost is None:
            self._first_lost = start

    def request_with_age(self) -> bytes:
        assert self._first_lost is not None
        self._message.options.first_attempt_age_ms = math.ceil((time.monotonic() - self._first_lost) * 1000)
        return bytes(self._message.SerializeToString())


def backoff(first: float, longest: float) -> Iterator[float]:
    """Growing pauses with jitter, so that the clients of a failed leader do not come back in step."""
    while True:
        yield random.uniform(first / 2, first)
        first = min(2 * first, longest)


async def run_call(endpoints: Endpoints, plan: Plan) -> tuple[str, bytes]:
    """Runs a call with retries. Returns the endpoint that answered, and its response."""
    pauses = backoff(0.02, 0.25)
    moves = 0
    got_lost = False  # an attempt of a write may have been executed
    age = RetryAge(plan)
    forwards = endpoints.has_one_address and not plan.pinned
    last_retry = plan.deadline - min(RETRY_RESERVE_S, (plan.deadline - time.monotonic()) / 10)
    while True:
        endpoint, start = plan.pinned or endpoints.preferred(), time.monotonic()
        try:
            answer = await _attempt(endpoints, endpoint, plan, age, forwards)
            endpoints.served.add(plan.path)
            return endpoint, answer
        except CallError as failure:
            error = failure
        endpoints.served.review(plan.path, error)
        if error.outcome == "unknown":
            age.note_lost(start)
        got_lost |= error.outcome == "unknown" and plan.kind in (Kind.ONCE, Kind.WRITE)
        if plan.pinned or classify(error) is not Failure.TRANSIENT or (got_lost and plan.kind is Kind.WRITE):
            if not error.reason:
                endpoints.avoid(endpoint)
            break
        if error._is_timeout and plan.grows:
            plan.attempt_s, plan.may_batch = 2 * plan.attempt_s, False
        endpoints.move_on(endpoint, error, forwards)
        forwards |= error.reason == "NOT_CONTROLLER"
        # Switch endpoints without a pause for one round, and then back off.
        moves, pause = moves + 1, 0.0
        if error.retry == "same_node" or moves > max(len(endpoints.configured), 2):
            moves, pause = 0, max(next(pauses), error.retry_delay)
        if time.monotonic() + pause >= last_retry:
            break
        await asyncio.sleep(pause)
        if time.monotonic() >= last_retry:
            break
    if got_lost and (not error.reason or error.retry in ("other_node", "same_node")):
        raise error._as_unknown_outcome()  # no controller that could know the request has been reached since
    if got_lost and error.reason == "REQUEST_TIMED_OUT":
        error.outcome = "unknown"  # its "not_executed" covers only the last attempt
    raise error


async def _attempt(endpoints: Endpoints, endpoint: str, plan: Plan, age: RetryAge, forwards: bool) -> bytes:
    connection = await endpoints.connect(endpoint, plan.deadline, is_only_choice=bool(plan.pinned))
    call = functools.partial(connection.call, plan.path, forwards=forwards)
    if plan.may_batch and (endpoints.has_one_address or not forwards):
        call = functools.partial(endpoints.batcher(endpoint).call, connection, plan.path, forwards=forwards)
    if plan.kind is Kind.WRITE:  # a dead connection must not use up its only attempt
        await connection.probe(min(plan.deadline, time.monotonic() + MAX_CONNECT_S))
        return await call(plan.request, plan.deadline)
    return await call(age.request_with_age() if age.is_needed() else plan.request, _attempt_end(plan))


def _attempt_end(plan: Plan) -> float:
    return min(plan.deadline, time.monotonic() + plan.attempt_s)
