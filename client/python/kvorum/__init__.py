"""Client of Kvorum, for threads and asyncio. The messages of the API are in `kvorum.v1`."""
from . import _schema  # noqa: F401 (first: in a clone it makes v1)
from . import v1
from .batch_watch import Batch, BatchEvent, BatchWatch
from .broker import Broker
from .broker_session import BrokerSession
from .client import AsyncClient, Client
from .entries import KeyValue
from .entry_watch import EntryEvent, EntryWatch
from .ephemeral import EphemeralEntry
from .errors import ApplyError, CallError, ClosedError, Error, ForkError, UnavailableTimeout
from .grant import Grant, LossEvent, Shard
from .isr_keeper import IsrKeeper
from .lock import Election, Leader, Lock
from .node import Node, ReplicatedNode
from .router import Router, partition_for
from .session import Session
from .session_state import SessionState
from .snapshot import BrokerInfo, Changes, Entry, Partition, Snapshot, Topic
from .stored import Lookup, Page, StoredEntry
from .stream_assembler import Commit, SnapshotBegin, SnapshotEnd, SnapshotRecords, Update
from .subscription import Subscription
from .tls import Tls
from .transaction import Committed, Transaction, WriteResult
from .watch import Cache, Watch

__all__ = [
    "ApplyError", "AsyncClient", "Broker", "BrokerInfo", "BrokerSession", "Cache", "CallError", "Changes", "Client",
    "ClosedError", "Commit", "Election", "Entry", "EntryEvent", "EntryWatch", "EphemeralEntry", "Error", "ForkError",
    "Grant", "IsrKeeper", "KeyValue", "Leader", "Lock", "LossEvent", "Node", "Partition", "ReplicatedNode", "Router",
    "Session", "SessionState", "Shard", "Snapshot", "SnapshotBegin", "SnapshotEnd", "SnapshotRecords", "Subscription",
    "Tls", "Topic", "UnavailableTimeout", "Update", "Watch", "partition_for", "v1",
    "Batch", "BatchEvent", "BatchWatch", "Committed", "Lookup", "Page", "StoredEntry", "Transaction", "WriteResult",
]
