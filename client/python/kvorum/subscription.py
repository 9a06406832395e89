"""Keeps a stream of the metadata open."""
import asyncio
import itertools
import math
import random
from collections import deque
from typing import Callable

from . import v1
from .caller import Caller
from .connection import Stream
from .errors import CallError, Failure, classify, reset_error
from .loop import Feed
from .outage import OutageLog, log
from .retry import backoff
from .snapshot import copy_of
from .stream_assembler import BrokenPromise, SnapshotBegin, SnapshotEnd, StreamAssembler, Update
from .stream_start import StreamStart

HELLO_S = 4.0  # longer than a lagging controller waits before it sends GoAway
MIN_SILENCE_S = 0.5
SILENT_BOOKMARK_INTERVALS = 3
SUBSCRIBE = "/kvorum.v1.MetadataStreamService/Subscribe"


class Subscription(Feed[Update]):
    """Yields snapshots and complete commits, once and in order, to a reader that keeps the state.

    `request` has the filter, the position to resume from, and so on. After a failure the stream is
    resumed on another controller. Iteration raises CallError if the cluster permanently refuses the
    request. Unless it is a broker's, the first snapshot has every write that was acknowledged before.
    """

    def __init__(self, client: Caller, request: v1.SubscribeRequest | None = None) -> None:
        super().__init__(client._loop)
        self._client = client  # keeps it from being garbage collected
        self._endpoints = client._endpoints
        self._request = v1.SubscribeRequest(cluster_id=client.cluster_id)
        self._request.MergeFrom(request or v1.SubscribeRequest())
        resume_from = self._request.resume_from if self._request.HasField("resume_from") else None
        self._assembler = StreamAssembler(resume_from, self._request.resume_filter_id)
        self._updates: deque[Update] = deque()  # of one message: a slow reader holds the stream up
        self._broker_epoch: Callable[[], int] = lambda: -1
        self._accepts_snapshots = True  # otherwise it fails if it cannot resume
        self._was_turned_away = False  # by GoAway before any bookmark, as a stale controller does
        self._is_unconfirmed = False  # the current stream began without a leader
        self._unconfirmed_end: Update | None = None  # of the last snapshot of such a stream
        self.endpoint = ""  # that serves, or was tried last
        self.last_error = ""  # why the last stream ended
        self.broken_promise_count = 0  # gaps, duplicates and malformed updates, none of which was delivered

    @property
    def is_live(self) -> bool:
        """Whether a stream is open and past its snapshot."""
        return self._assembler.is_live and not self._loop.is_inherited

    def _has_more(self) -> bool:
        return bool(self._updates)

    def _take(self) -> Update | None:
        if not self._updates:
            return None
        update = self._updates.popleft()
        if not self._updates:
            self._changed.notify()
        return update

    async def _run(self) -> None:
        configured = self._endpoints.configured
        # spreads subscribers over the controllers
        turns = map(self._endpoints.in_turn, itertools.count(random.randrange(len(configured))))
        hint, pauses = "", backoff(0.02, 0.5)
        outage = OutageLog("follow the metadata")
        start = StreamStart(self._client.timeout)
        while True:
            self.endpoint = hint or next(turns)
            self._was_turned_away = False
            needs_snapshot = self._assembler.position is None
            try:
                hint = await self._follow(start)
                if not needs_snapshot or self.is_live:
                    start = StreamStart(self._client.timeout)
                elif self._begins_like_a_read():
                    start.note_failure(self.endpoint, self._endpoints.candidates)
                if self.is_live and not self._was_turned_away:
                    pauses = backoff(0.02, 0.5)
                    outage.succeeded()
                else:
                    outage.failed(self.last_error)
            finally:
                self._assembler.on_stream_start()
                self._changed.notify()
            log.info("the stream of %s ended: %s", self.endpoint, self.last_error)
            await asyncio.sleep(next(pauses))

    def _begins_like_a_read(self) -> bool:
        request = self._request
        return not (request.HasField("start") or request.HasField("broker_id")
                    or request.filter.HasField("hosted_by_node"))

    def _next_request(self, start: StreamStart) -> v1.SubscribeRequest:
        request = copy_of(self._request)
        request.ClearField("resume_from")
        request.resume_filter_id = 0
        if self._assembler.position is not None:
            request.resume_from.CopyFrom(self._assembler.position)
            request.resume_filter_id = self._assembler.filter_id
        elif self._begins_like_a_read():
            request.start.CopyFrom(start.options(self._client.last_position))
        if (epoch := self._broker_epoch()) >= 0:
            request.broker_epoch = epoch
        return request

    async def _follow(self, start: StreamStart) -> str:
        """Reads one stream to its end. Returns the next endpoint, or "" for any."""
        try:
            connection = await self._endpoints.connect(self.endpoint, math.inf)
            request = self._next_request(start)
            self._is_unconfirmed = request.start.consistency == v1.CONSISTENCY_LOCAL
            with connection.stream(SUBSCRIBE, request.SerializeToString()) as stream:
                return await self._read(stream)
        except BrokenPromise as problem:
            self.broken_promise_count += 1
            self.last_error = str(problem)
            return ""
        except CallError as error:
            self.last_error = str(error)
            self._endpoints.served.review(SUBSCRIBE, error)
            if (failure := classify(error)) is Failure.PERMANENT:
                raise
            if failure is Failure.OUTDATED:
                if not self._accepts_snapshots:
                    raise
                self._assembler.position = None
            return self._endpoints.leader_named_by(self.endpoint, error)

    async def _read(self, stream: Stream) -> str:
        silence, has_bookmark = HELLO_S, False
        while True:
            await self._changed.until(lambda: not self._updates)
            if (message := await stream.read(silence)) is None:
                self.last_error = "the controller closed the stream"
                # the stream only reached its maximum age
                return self.endpoint if self.is_live else ""
            for update in v1.SubscribeResponse.FromString(message).updates:
                has_bookmark = has_bookmark or update.HasField("bookmark")
                if update.HasField("go_away"):
                    self._was_turned_away = not has_bookmark
                    self.last_error = f"GoAway: {update.go_away.message!r}"
                    return str(update.go_away.hint)
                self._add(update)
            if (hello := self._assembler.hello) is not None:
                self._endpoints.served.add(SUBSCRIBE)
                self._endpoints.on_answer(self.endpoint, hello.node_id)
                silence = max(MIN_SILENCE_S, SILENT_BOOKMARK_INTERVALS * hello.bookmark_interval_ms / 1000)
            self._changed.notify()
            await asyncio.sleep(0)  # heartbeats get their turn, however fast messages come

    def _add(self, update: v1.MetadataUpdate) -> None:
        assembler = self._assembler
        for complete in assembler.on_update(update):
            if isinstance(complete, SnapshotBegin) and not self._accepts_snapshots:
                raise reset_error(complete.reset or v1.Reset())
            if isinstance(complete, SnapshotEnd) and self._is_unconfirmed:
                self._unconfirmed_end = complete
            self._updates.append(complete)
        if self._request.resume_any_filter and assembler.is_live and assembler.hello is not None:
            self._request.resume_any_filter, assembler.filter_id = False, assembler.hello.filter_id
