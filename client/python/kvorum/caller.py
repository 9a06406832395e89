"""Completes requests and sends them to the active controller."""
import math
import time
import uuid
import warnings
import weakref
from typing import Any, Iterable, Mapping

from . import v1
from .batching import may_batch
from .endpoints import Endpoints, parse_endpoints
from .errors import CallError
from .loop import seconds
from .methods import Method, Methods, Request, Response
from .retry import ATTEMPT_S, Kind, Plan, run_call
from .snapshot import copy_of, has_reached
from .tls import Tls

MAX_REQUEST_BYTES = (4 << 20) + (256 << 10)  # the limit that every controller accepts


class Caller(Methods):
    """The part of a client on which entries, transactions and watches are built. BaseClient explains the arguments."""

    def __init__(self, endpoints: str | Iterable[str] = "localhost:7400", *, tls: Tls | None = None,
                 cluster_id: str = "", timeout: float = 10.0, reads_own_writes: bool = False,
                 channel_options: Mapping[str, int | str] | None = None, discovers_members: bool = True,
                 batching: bool = True) -> None:
        self.cluster_id = cluster_id
        self.timeout = seconds("timeout", timeout)
        self.last_position: v1.Position | None = None  # the latest that an answer reflected
        self._reads_own_writes = reads_own_writes
        self._batching = batching
        self._endpoints = Endpoints(endpoints, tls, channel_options or {}, discovers_members)
        self._loop = self._endpoints.loop
        weakref.finalize(self, _close_dropped, self._endpoints).atexit = False

    async def _call(self, method: Method[Request, Response], request: Request, *, timeout: float | None = None,
                    endpoint: str = "", attempt_s: float | None = None) -> Response:
        """`attempt_s` gives all attempts the same time limit. By default, the limit doubles after each timeout."""
        start, grows = time.monotonic(), attempt_s is None
        first_s: float = ATTEMPT_S if attempt_s is None else attempt_s
        deadline = start + seconds("timeout", self.timeout if timeout is None else timeout)
        sent: Any = self._complete(method, request)
        wait: Any = getattr(sent, "options", sent)
        if getattr(wait, "wait", 0) > v1.WAIT_COMMITTED:
            first_s = math.inf  # waiting for brokers can take long
        elif isinstance(request, v1.AcquireLockRequest):
            first_s += max(request.wait_timeout.ToMilliseconds() / 1000, 0)
        pinned = endpoint and parse_endpoints([endpoint])[0]
        plan = Plan(method.path, sent.SerializeToString(), method.kind, deadline, first_s, pinned,
                    sent if method.kind is Kind.ONCE else None, grows=grows)
        if self._batching and not pinned and first_s == ATTEMPT_S:
            plan.may_batch = may_batch(method.path, sent, len(plan.request))
        response = await self._send(method, plan)
        propagation = _header(response).propagation
        while propagation.outcome == v1.Propagation.OUTCOME_LEADER_CHANGED and not pinned:
            ask = v1.AwaitAppliedRequest(cluster_id=sent.cluster_id, position=propagation.position, wait=wait.wait,
                                         wait_count=wait.wait_count, wait_broker_ids=wait.wait_broker_ids)
            if wait.HasField("wait_timeout"):  # the original timeout covers all leaders
                spent_ms = int((time.monotonic() - start) * 1000)
                ask.wait_timeout.FromMilliseconds(max(wait.wait_timeout.ToMilliseconds() - spent_ms, 0))
            plan = Plan(Methods.await_applied.path, ask.SerializeToString(), Methods.await_applied.kind, deadline,
                        math.inf, "")
            try:
                propagation.CopyFrom((await self._send(Methods.await_applied, plan)).header.propagation)
            except CallError:
                break  # the response says: committed, but the wait was cut short
        return response

    def _complete(self, method: Method[Request, Response], request: Request) -> Any:
        """Completes a copy of `request`, so that sending it again is a new write with a new id."""
        if not isinstance(request, method.request):
            raise TypeError(f"{method.path} takes a {method.request.__name__}, not a {type(request).__name__}")
        sent: Any = copy_of(request)
        sent.cluster_id = sent.cluster_id or self.cluster_id
        options = getattr(sent, "options", None)
        if method.kind is Kind.ONCE:
            sent.options.request_id = sent.options.request_id or str(uuid.uuid4())
        elif isinstance(options, v1.ReadOptions) and self._reads_own_writes and self.last_position is not None:
            if options.consistency == v1.CONSISTENCY_LOCAL and not options.HasField("min_position"):
                options.min_position.CopyFrom(self.last_position)
        if (size := sent.ByteSize()) > MAX_REQUEST_BYTES:
            raise CallError("INVALID_ARGUMENT", f"the request has {size} bytes, and a controller takes "
                            f"{MAX_REQUEST_BYTES} at most", "REQUEST_TOO_LARGE")
        return sent

    async def _send(self, method: Method[Request, Response], plan: Plan) -> Response:
        try:
            endpoint, answer = await run_call(self._endpoints, plan)
        except CallError as error:
            if error.reason == "GENERATION_MISMATCH":
                self.last_position = None  # or every later read would ask for it again
            raise
        response: Response = method.response.FromString(answer)
        header = _header(response)
        self._endpoints.on_answer(endpoint, header.node_id)
        if header.leader_id == header.node_id:
            self._endpoints.leader = endpoint
        if header.applied.generation and not has_reached(self.last_position, header.applied):
            self.last_position = copy_of(header.applied)
        return response


def _close_dropped(endpoints: Endpoints) -> None:
    if endpoints.loop.begin_close(endpoints.close):
        warnings.warn(f"unclosed Kvorum client for {','.join(endpoints.configured)}", ResourceWarning)


def _header(response: Any) -> v1.ResponseHeader:
    header: v1.ResponseHeader = response.header
    return header
