"""Keeps a broker registered and alive (KIP-631)."""
import asyncio
import contextlib
import logging
import math
import time
import uuid
from typing import Callable, Iterable

from . import v1
from .client import BaseClient
from .connection import Connection
from .errors import CallError, Failure, classify
from .loop import Scope, seconds
from .methods import Method, Methods, Request, Response
from .outage import log
from .retry import backoff
from .snapshot import copy_of

CALL_S = 3.0
FAST_S = 0.1  # between heartbeats after a failure, while leaving, and at first while fenced
ACKNOWLEDGE_S = 0.02  # changes applied in this time share one call
MAX_LOG_ENDS = 10_000  # in a heartbeat
MAX_REJECTION_BYTES = 1024
KNOWN_LEVELS = v1.SupportedFeature(name="metadata.version", min_level=1, max_level=13)  # this library can apply them


class BrokerSession(Scope):
    """Registers a broker, sends heartbeats and acknowledgements, and shuts down gracefully.

    It also holds the session open and registers again when necessary. Pass it to a Broker, or enter
    it yourself together with a Subscription and call `set_applied`. Thread-safe.

    registration: the id, endpoints, rack and so on. The session generates the incarnation id, and
        declares this library's levels of metadata.version unless `features` has others.
    heartbeat_interval: seconds, well below the controllers' session timeout (9 s by default).
    shutdown_timeout: how long to wait for the controller to allow the shutdown.
    early_fencing: asks to be fenced as soon as this process has died or its machine is lost.
    log_ends: returns each replica's log end. Called on another thread, after a restore.
    """

    def __init__(self, client: BaseClient, registration: v1.RegisterBrokerRequest, *, heartbeat_interval: float = 2.0,
                 shutdown_timeout: float = 5.0, early_fencing: bool = False,
                 log_ends: Callable[[], Iterable[v1.PartitionLogEnd]] | None = None) -> None:
        super().__init__(client._loop)
        self._client, self._registration, self._log_ends = client, copy_of(registration), log_ends
        if all(feature.name != KNOWN_LEVELS.name for feature in registration.features):
            self._registration.features.append(KNOWN_LEVELS)
        self._interval = seconds("heartbeat_interval", heartbeat_interval)
        self._shutdown_timeout = seconds("shutdown_timeout", shutdown_timeout)
        self._early_fencing = early_fencing
        self.broker_id = registration.broker_id
        self.epoch = -1  # -1: not registered
        self.is_fenced = True  # from the last heartbeat response
        self.has_left = False  # with the controller's consent
        self.last_error = ""  # of the last call; empty if it succeeded
        self._applied = v1.Position()
        self._rejected: v1.AcknowledgeMetadataRequest.Rejected | None = None
        self._is_leaving = False
        # Loop only.
        self._header = v1.ResponseHeader()  # of the last answer
        self._told_offset = -1
        self._told_rejection: object = None
        self._untold_log_ends: list[v1.PartitionLogEnd] | None = None
        self._hold: tuple[Connection, asyncio.Task[None]] | None = None

    def set_applied(self, position: v1.Position) -> None:
        """Records that the broker has applied everything below `position`."""
        rejected = self._rejected
        if rejected is not None and position.offset > max(rejected.offset, self._applied.offset):
            self._rejected = None
        self._applied = position
        self._changed.notify()

    def set_rejected(self, offset: int, message: str) -> None:
        """Reports to each leader that the record at `offset` cannot be applied, until more is
        applied.
        """
        cut = message.encode(errors="replace")[:MAX_REJECTION_BYTES].decode(errors="ignore")
        self._rejected = v1.AcknowledgeMetadataRequest.Rejected(offset=max(offset, 0), message=cut)
        self._changed.notify()

    def leave(self) -> None:
        """Begins the controlled shutdown and returns at once. A signal handler may call it."""
        self._is_leaving = True
        self._changed.notify()

    async def _finish(self, failed: bool) -> None:
        self.leave()
        await self._changed.until(lambda: self._is_over)

    async def _run(self) -> None:
        life = asyncio.create_task(self._live())
        life.add_done_callback(lambda _: self._changed.notify())
        try:
            await self._changed.until(lambda: life.done() or self._is_leaving)
            await self._changed.until(lambda: life.done() or self.epoch < 0, time.monotonic() + self._shutdown_timeout)
            if life.done():
                life.result()
        finally:
            life.cancel()
            self._drop_hold()
            self.is_fenced = True

    async def _live(self) -> None:
        while not self._is_leaving:
            await self._register()
            while self.epoch >= 0 and not self.has_left:
                try:
                    await self._report()
                except CallError as error:
                    self._on_failure(error)
                    await asyncio.sleep(FAST_S)

    async def _call(self, method: Method[Request, Response], request: Request) -> Response:
        response = await self._client._call(method, request, timeout=CALL_S)
        header: v1.ResponseHeader = getattr(response, "header")
        if header.leader_epoch != self._header.leader_epoch:
            self._told_rejection = None  # a controller keeps it in memory only
        self._header, self.last_error = header, ""
        return response

    def _on_failure(self, error: CallError) -> None:
        failure = classify(error)
        # Only a controller can end a registered session. It answers INVALID_REQUEST while the applied offset is
        # beyond the log, which happens after a recovery until the stream has restarted.
        if failure is Failure.PERMANENT and (self.epoch < 0 or error.reason not in ("", "INVALID_REQUEST")):
            raise error
        log.log(logging.INFO if self.last_error else logging.WARNING, "broker %d: %s", self.broker_id, error)
        self.last_error = str(error)
        if failure is Failure.OUTDATED:
            self.epoch, self.is_fenced = -1, True

    async def _register(self) -> None:
        # All attempts use one incarnation id, so a retry finds a registration whose response was
        # lost.
        self._registration.incarnation_id = uuid.uuid4().bytes
        self._drop_hold()
        for pause in backoff(FAST_S, 1.0):
            try:
                self.epoch = (await self._call(Methods.register_broker, self._registration)).broker_epoch
                break
            except CallError as error:
                self._on_failure(error)
            await asyncio.sleep(pause)
        self._registration.ClearField("previous_broker_epoch")
        self._told_offset, self._told_rejection, self._untold_log_ends = -1, None, None
        self._changed.notify()
        await self._keep_hold()

    def _applied_offset(self) -> int:
        """Returns the offset to report. One from before a restore must not unfence the broker."""
        applied = self._applied
        return applied.offset if applied.generation == self._header.committed.generation else 0

    def _has_news(self) -> bool:
        return self._applied_offset() != self._told_offset or self._rejected not in (None, self._told_rejection)

    async def _report(self) -> None:
        """Sends heartbeats, and acknowledgements between them, until the broker may exit."""
        interval = FAST_S
        while True:
            sent, is_leaving = time.monotonic(), self._is_leaving
            if is_leaving and self._has_news():
                await self._acknowledge()
            await self._heartbeat(is_leaving)
            if self.has_left:
                return
            interval = min(1.5 * interval, self._interval) if self.is_fenced else self._interval
            due = sent + (FAST_S if is_leaving or self._untold_log_ends is not None else interval)
            while (await self._changed.until(lambda: self._has_news() or self._is_leaving != is_leaving, due)
                   and self._is_leaving == is_leaving and time.monotonic() < due):
                await self._acknowledge()
                await asyncio.sleep(ACKNOWLEDGE_S)
                if self.is_fenced:
                    break  # the progress may unfence it, which takes a heartbeat

    async def _heartbeat(self, is_leaving: bool) -> None:
        request = v1.HeartbeatRequest(broker_id=self.broker_id, broker_epoch=self.epoch,
                                      applied_offset=self._applied_offset(), want_shutdown=is_leaving)
        untold, leader_epoch = self._untold_log_ends, self._header.leader_epoch
        if untold is not None:
            request.log_ends.extend(untold[:MAX_LOG_ENDS])
            request.log_ends_are_told = len(untold) <= MAX_LOG_ENDS
        answer = await self._call(Methods.heartbeat, request)
        self._told_offset = request.applied_offset
        self.is_fenced, self.has_left = answer.is_fenced, is_leaving and answer.should_shutdown
        if not answer.wants_log_ends or self._log_ends is None:
            self._untold_log_ends = None
        elif untold is not None and not request.log_ends_are_told and leader_epoch == answer.header.leader_epoch:
            del untold[:MAX_LOG_ENDS]
        else:
            log_ends = self._log_ends
            self._untold_log_ends = await asyncio.to_thread(lambda: list(log_ends()))
        await self._keep_hold()

    async def _acknowledge(self) -> None:
        offset, rejected = self._applied_offset(), self._rejected
        await self._call(Methods.acknowledge_metadata, v1.AcknowledgeMetadataRequest(
            broker_id=self.broker_id, broker_epoch=self.epoch, applied_offset=offset, rejected=rejected))
        self._told_offset, self._told_rejection = offset, rejected
        await self._keep_hold()

    async def _keep_hold(self) -> None:
        """Keeps a call open to the leader, by which it notices when this process is gone."""
        endpoints = self._client._endpoints
        with contextlib.suppress(CallError):  # the next heartbeat tries again
            connection = await endpoints.connect(endpoints.preferred(), math.inf)
            if self._hold is None or self._hold[0] is not connection or self._hold[1].done():
                task = asyncio.create_task(self._hold_session(connection))  # begins before the old one ends
                self._drop_hold()
                self._hold = connection, task

    async def _hold_session(self, connection: Connection) -> None:
        request = v1.HoldSessionRequest(cluster_id=self._client.cluster_id, broker_id=self.broker_id,
                                        broker_epoch=self.epoch, early_fencing=self._early_fencing)
        with contextlib.suppress(CallError):  # heartbeats report the state of the session
            await connection.call("/kvorum.v1.BrokerService/HoldSession", request.SerializeToString())

    def _drop_hold(self) -> None:
        if self._hold is not None:
            self._hold[1].cancel()
            self._hold = None
