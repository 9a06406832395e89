"""A copy of the metadata that follows the committed log."""
import asyncio
import threading
import time

from . import v1
from .client import BaseClient
from .digest import digest
from .draft import Draft
from .errors import ApplyError, CallError
from .loop import Feed, Scope, Signal, seconds
from .methods import Methods
from .snapshot import Changes, Snapshot, has_reached
from .stream_assembler import Commit, SnapshotBegin, SnapshotEnd, SnapshotRecords, Update
from .subscription import Subscription


class Copy(Scope):
    """The metadata copy and its accessors, shared by Watch, Cache and Broker. Thread-safe.

    `request` may have a filter, which must include topics if it includes partitions.
    """

    def __init__(self, client: BaseClient, request: v1.SubscribeRequest | None = None) -> None:
        super().__init__(client._loop)
        if request is not None and request.HasField("resume_from"):
            raise ValueError("a copy begins with a snapshot; use a Subscription to resume from a position")
        self._client = client
        self.subscription = Subscription(client, request)
        self.subscription._changed = self._changed
        self.position = v1.Position()  # the copy has everything below
        self._moved = Signal(self._loop)
        self._lock = threading.RLock()  # guards all below
        self._snapshot = Snapshot(self.position)
        self._draft: Draft | None = None  # the commits since `_snapshot`
        self._incoming: Draft | None = None
        self._refusal: ApplyError | None = None
        self._journals: dict[object, list[Commit | SnapshotEnd]] = {}  # one for each check that is under way

    def snapshot(self) -> Snapshot:
        """Returns the metadata after the last applied commit. Raises if an error has ended the
        copy.
        """
        self._loop.check_process()
        with self._lock:
            self._check()
            if self._draft is not None:
                self._snapshot, self._draft = self._draft.finish(self.position), None
            return self._snapshot

    def wait_for(self, position: v1.Position, timeout: float = 10.0) -> Snapshot:
        """Waits until the copy reaches `position`, such as `header.applied` of a write. Raises
        TimeoutError after `timeout`.
        """
        return self._loop.run(self._wait_for(position, timeout))

    async def wait_for_async(self, position: v1.Position, timeout: float = 10.0) -> Snapshot:
        return await self._loop.run_async(self._wait_for(position, timeout))

    def check_copy(self, timeout: float = 10.0) -> bool:
        """Whether this copy, which must have no filter, equals a controller's at the same position."""
        return self._loop.run(self._check_copy(timeout))

    async def check_copy_async(self, timeout: float = 10.0) -> bool:
        return await self._loop.run_async(self._check_copy(timeout))

    def _check(self) -> None:
        if self._refusal is not None:
            raise self._refusal
        super()._check()

    async def _supervise(self) -> None:
        try:
            await super()._supervise()
        finally:
            self._moved.notify()

    def _apply_next(self) -> Changes | None:
        """Applies the next update. Returns None if there is none or a snapshot is still incomplete.
        """
        with self._lock:
            if self._refusal is not None:
                raise self._refusal
            # An interrupted commit, including by Ctrl-C, leaves a draft that readers must not see.
            self._refusal = ApplyError("the copy was interrupted in the middle of a commit")
            try:
                update = self.subscription._take()
                changes = None if update is None else self._apply(update)
            except ApplyError as error:
                self._refusal = error
                raise
            self._refusal = None
        self._moved.notify()
        return changes

    def _apply(self, update: Update) -> Changes | None:
        if isinstance(update, SnapshotBegin):
            self._incoming = Draft(Snapshot(v1.Position()))
            return None
        if isinstance(update, SnapshotRecords):
            assert self._incoming is not None
            self._incoming.load(update.records)
            return None
        if isinstance(update, SnapshotEnd):
            self._draft, self._incoming = self._incoming, None
            changes = Changes(update.position, everything=True)
        else:
            self._draft = self._draft or Draft(self._snapshot)
            changes = self._draft.commit(update)
        self.position = update.position
        for journal in self._journals.values():
            journal.append(update)
        return changes

    async def _wait_for(self, position: v1.Position, timeout: float) -> Snapshot:
        await self._moved.until(lambda: has_reached(self.position, position) or self._is_over,
                                time.monotonic() + seconds("timeout", timeout))
        snapshot = self.snapshot()
        if not has_reached(snapshot.position, position):
            raise TimeoutError(f"the copy is at offset {snapshot.position.offset} and has not reached "
                               f"{position.offset} of generation {position.generation}")
        return snapshot

    async def _check_copy(self, timeout: float) -> bool:
        """Replays commits up to the controller's position, because the copy advances during the
        call.
        """
        subscribed = self.subscription._request
        if subscribed.filter.ByteSize():
            raise ValueError("a copy with a filter cannot be compared with a controller's")
        deadline, key = time.monotonic() + seconds("timeout", timeout), object()
        while (left := deadline - time.monotonic()) > 0:
            with self._lock:
                base, journal = self.snapshot(), self._journals.setdefault(key, [])
            try:
                request = v1.DigestMetadataRequest(broker_id=subscribed.broker_id)
                answer = await self._client._call(Methods.digest_metadata, request, timeout=left)
                await self._wait_for(answer.position, max(deadline - time.monotonic(), 0.001))
            finally:
                with self._lock:
                    del self._journals[key]
            commits = [update for update in journal if isinstance(update, Commit)]
            if has_reached(answer.position, base.position) and len(commits) == len(journal):
                return await asyncio.to_thread(_digest_at, answer.position, base, commits) == answer.digest
            await asyncio.sleep(0.05)
        raise TimeoutError("the controller stayed behind the copy, or the copy kept beginning anew")


def _digest_at(position: v1.Position, base: Snapshot, commits: list[Commit]) -> int:
    draft = Draft(base)
    for commit in commits:
        if has_reached(position, commit.position):
            draft.commit(commit)
    return digest(draft.finish(position))


class Watch(Copy, Feed[Changes]):
    """A copy that advances by one snapshot or commit with each step of `for changes in watch`."""

    async def _run(self) -> None:
        await self.subscription._run()

    def _has_more(self) -> bool:
        return self.subscription._has_more()

    def _take(self) -> Changes | None:
        return self._apply_next()


class Cache(Copy):
    """A copy that updates automatically. Entering waits for the first snapshot, for at most the
    client's timeout.
    """

    async def _run(self) -> None:
        await self.subscription._enter()
        try:
            while await self.subscription._wait():
                self._apply_next()
        finally:
            await self.subscription._exit(False)

    async def _started(self) -> None:
        while not await self._moved.until(lambda: self.position.generation or self._is_over,
                                          time.monotonic() + self._client.timeout):
            if self.subscription._assembler.hello is None:  # else a large snapshot is on its way
                raise CallError("UNAVAILABLE", f"no snapshot came: {self.subscription.last_error or 'no answer'}")
        self._check()
