"""The exceptions of the client, and how a gRPC status becomes one."""
import contextlib
from dataclasses import dataclass, field

import grpc
from google.protobuf.message import DecodeError

from .v1.rpc_error_details_pb2 import ErrorInfo, RetryInfo
from .v1.rpc_status_pb2 import Status

# Any other code may come from a broken connection, which leaves the request's outcome unknown.
REFUSING_CODES = ("INVALID_ARGUMENT", "UNIMPLEMENTED", "UNAUTHENTICATED", "PERMISSION_DENIED")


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
        return self.code in REFUSING_CODES or self.reason in ("INCONSISTENT_CLUSTER_ID", "UNSUPPORTED_VERSION")

    def _ends_loop(self, has_worked: bool) -> bool:
        """Whether a background loop must give up. A proxy can answer anything while it restarts."""
        return self.is_permanent and (bool(self.reason) or not has_worked)


class UnavailableTimeout(CallError, TimeoutError):
    """No leader answered before a lock's timeout, so it is unknown whether the lock is free."""


def plain_text(text: str) -> str:
    """Returns untrusted text as one line without control characters."""
    return "".join(char if char.isprintable() else repr(char)[1:-1] for char in text)


def parse_status(status: grpc.RpcError) -> CallError:
    code = status.code().name
    error = CallError(code, status.details() or "", outcome="not_executed" if code in REFUSING_CODES else "unknown")
    details = dict(status.trailing_metadata() or ()).get("grpc-status-details-bin", b"")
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
