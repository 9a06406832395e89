"""The exceptions of the client, how a gRPC status becomes one, and how a failure is classified."""
import contextlib
import enum
from dataclasses import dataclass, field

import grpc
from google.protobuf.message import DecodeError

from . import v1
from .v1.rpc_error_details_pb2 import ErrorInfo, RetryInfo
from .v1.rpc_status_pb2 import Status

CODE_NAMES = {code.value[0]: code.name for code in grpc.StatusCode}
# Any other code may come from a broken connection, which leaves the request's outcome unknown.
REFUSING_CODES = ("INVALID_ARGUMENT", "UNIMPLEMENTED", "UNAUTHENTICATED", "PERMISSION_DENIED")
REFUSING_REASONS = ("INCONSISTENT_CLUSTER_ID", "UNSUPPORTED_VERSION")
OUTDATED_REASONS = ("SESSION_EXPIRED", "STALE_BROKER_EPOCH", "BROKER_ID_NOT_REGISTERED", "GENERATION_MISMATCH",
                    "POSITION_DISCARDED", "POSITION_OUT_OF_RANGE")


class Error(Exception):
    """Base of this package's exceptions."""


class ClosedError(Error):
    """The client is closed. A write that was in progress may have been executed."""


class ForkError(Error):
    """The client cannot work in this process because of a fork. Create clients after the fork."""


class ApplyError(Error):
    """A record is unknown to this client, or does not fit its copy of the metadata."""

    offset = -1  # of the record, or -1 in a snapshot


@dataclass(eq=False)
class CallError(Error):
    """The failure of a call. Programs should use the fields and never parse `message`."""

    code: str  # gRPC's, such as "NOT_FOUND"
    message: str
    reason: str = ""  # a v1.ErrorReason name; empty unless a controller sent one
    outcome: str = "not_executed"
    retry: str = "no"
    retry_delay: float = 0.0  # seconds
    metadata: dict[str, str] = field(default_factory=dict)  # of ErrorInfo

    def __str__(self) -> str:
        name = f"{self.reason} ({self.code})" if self.reason else self.code
        return plain_text(f"{name}: {self.message}")

    def number(self, key: str) -> int:
        """Returns a number from `metadata`, such as leader_id, or -1 if it is absent."""
        try:
            return int(self.metadata[key])
        except (KeyError, ValueError):
            return -1

    @property
    def is_permanent(self) -> bool:
        """Whether the request, the permissions or a version must change before a retry can succeed.
        """
        return classify(self) is Failure.PERMANENT

    @property
    def _is_refusal(self) -> bool:
        return self.code in REFUSING_CODES

    @property
    def _is_timeout(self) -> bool:
        return self.code == "DEADLINE_EXCEEDED"

    def _as_unknown_outcome(self) -> "CallError":
        """Converts this error for a write that may have been executed. Its code must not be UNAVAILABLE."""
        return CallError(self.code if self._is_timeout else "UNKNOWN", self.message, "OUTCOME_UNKNOWN", "unknown",
                         "read_again_first")


class UnavailableTimeout(CallError, TimeoutError):
    """No leader answered before a lock's timeout, so it is unknown whether the lock is free."""


class Failure(enum.Enum):
    """The class of a failure, which decides how calls, lock waits, sessions, streams and leases react to it."""

    TRANSIENT = enum.auto()  # the same request can succeed later, or at another controller
    OUTDATED = enum.auto()  # the caller's session, registration or position is no longer valid
    REJECTED = enum.auto()  # this call has failed, but a later one can succeed
    PERMANENT = enum.auto()  # the request, the permissions or a version must change first


def classify(error: CallError) -> Failure:
    if error.outcome == "not_executed" and error.retry in ("other_node", "same_node"):
        return Failure.TRANSIENT
    if error.outcome == "unknown" and (error.retry != "no" or not error.reason):
        return Failure.TRANSIENT
    if error.reason in OUTDATED_REASONS:
        return Failure.OUTDATED
    return Failure.PERMANENT if error.code in REFUSING_CODES or error.reason in REFUSING_REASONS else Failure.REJECTED


class ServedMethods:
    """The methods that a controller has served for one client. Used on the loop only."""

    def __init__(self) -> None:
        self._served: set[str] = set()

    def add(self, path: str) -> None:
        self._served.add(self._key(path))

    def review(self, path: str, error: CallError) -> None:
        """Makes a proxy's refusal of a served method transient, because a restarting proxy can answer anything."""
        if not error.reason and error.code in REFUSING_CODES and self._key(path) in self._served:
            error.retry = "other_node"

    @staticmethod
    def _key(path: str) -> str:
        """A controller that opens sessions has all methods of their service."""
        service = path.rpartition("/")[0]
        return service if service.endswith(".SessionService") else path


def plain_text(text: str) -> str:
    """Returns untrusted text as one line without control characters."""
    return "".join(char if char.isprintable() else repr(char)[1:-1] for char in text)


def parse_status(status: grpc.RpcError) -> CallError:
    details = dict(status.trailing_metadata() or ()).get("grpc-status-details-bin", b"")
    return error_of(status.code().name, status.details() or "", details)


def item_error(status: v1.ItemStatus) -> CallError:
    """Converts the status of one key of a read."""
    return CallError(CODE_NAMES.get(status.code, "UNKNOWN"), status.message, status.reason,
                     metadata={"outcome": "not_executed", "retry": "no"})


def pipelined_error(failure: v1.PipelinedResult.Failure) -> CallError:
    return error_of(CODE_NAMES.get(failure.code, "UNKNOWN"), failure.message, failure.details)


def reset_error(reset: v1.Reset) -> CallError:
    """Explains why a watch that began at a position cannot continue."""
    message = f"the watch cannot continue from its position ({reset.message or 'no reason given'}); scan again"
    if reset.reason == v1.Reset.REASON_GENERATION:
        return CallError("FAILED_PRECONDITION", message, "GENERATION_MISMATCH", retry="read_again_first")
    reason = "POSITION_DISCARDED" if reset.reason == v1.Reset.REASON_DIVERGED else "POSITION_OUT_OF_RANGE"
    return CallError("OUT_OF_RANGE", message, reason, retry="read_again_first")


def error_of(code: str, message: str, details: bytes) -> CallError:
    """`details` is a serialized google.rpc.Status, or empty."""
    error = CallError(code, message, outcome="not_executed" if code in REFUSING_CODES else "unknown")
    with contextlib.suppress(DecodeError):
        for detail in Status.FromString(details).details:
            if detail.type_url.endswith("/google.rpc.RetryInfo"):
                delay = RetryInfo.FromString(detail.value).retry_delay
                error.retry_delay = delay.seconds + delay.nanos / 1e9
            elif detail.type_url.endswith("/google.rpc.ErrorInfo"):
                info = ErrorInfo.FromString(detail.value)
                if info.domain == "kvorum":
                    error.reason, error.metadata = info.reason, dict(info.metadata)
                    error.outcome = error.metadata.get("outcome", "unknown")
                    error.retry = error.metadata.get("retry", "no")
    return error
