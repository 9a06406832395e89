"""A gRPC server that fails one method as a case of failures.txt says, and observes how the client reacts."""
import re
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable, Iterator

import grpc

from failure_table import ONLY_AFTER, Case
from harness import TOP

sys.path.insert(0, str(TOP / "client/python"))
from kvorum import v1 as v1  # noqa: E402
from kvorum.v1.rpc_error_details_pb2 import ErrorInfo  # noqa: E402
from kvorum.v1.rpc_status_pb2 import Status  # noqa: E402

MESSAGE = "the scripted failure"
FAILING_METHOD = {"read": "Get", "write": "Put", "voter": "AddVoter", "pair": "Get", "lock": "AcquireLock",
                  "session": "RenewSession", "watch": "Subscribe", "node": "RegisterBroker", "lease": "ClaimPartitions",
                  "broker": "RegisterBroker", "heartbeat": "Heartbeat", "replica": "Subscribe"}
RESETTING_METHOD = {"lock": "OpenSession", "lease": "RegisterBroker", "heartbeat": "RegisterBroker"}
# These errors end an operation once its reaction is known. The default is INCONSISTENT_CLUSTER_ID.
FINAL_REASON = {"RenewSession": "SESSION_EXPIRED", "Heartbeat": "STALE_BROKER_EPOCH"}

POSITION = {"generation": 1, "epoch": 1, "offset": 10}
HEADER = {"node_id": 1, "leader_id": 1, "committed": POSITION}
# A lock stays busy, a node waits and a broker stays fenced, so that each calls again at once.
RESPONSES: dict[str, Any] = {
    "Get": v1.GetEntryResponse(header=HEADER),
    "Put": v1.PutEntryResponse(header=HEADER),
    "AddVoter": v1.AddVoterResponse(header=HEADER),
    "OpenSession": v1.OpenSessionResponse(header=HEADER, session_id="session"),
    "RenewSession": v1.RenewSessionResponse(header=HEADER),
    "CloseSession": v1.CloseSessionResponse(header=HEADER),
    "AcquireLock": v1.AcquireLockResponse(header=HEADER),
    "RegisterBroker": v1.RegisterBrokerResponse(header=HEADER, broker_epoch=5, ephemeral_id=7),
    "ClaimPartitions": v1.ClaimPartitionsResponse(header=HEADER, is_waiting=True),
    "Heartbeat": v1.HeartbeatResponse(header=HEADER, is_fenced=True, should_shutdown=True),
    "Subscribe": v1.SubscribeResponse(updates=[{"hello": {"snapshot_follows": True, "bookmark_interval_ms": 600_000}},
                                               {"snapshot_end": {"position": POSITION}}]),
}


def _documented_errors() -> dict[str, tuple[str, dict[str, str]]]:
    """Returns the code and the metadata of each reason in the manual."""
    page = (TOP / "docs/reference/errors.md").read_text(encoding="utf-8")
    errors = {}
    for reasons, code, retry, meaning in re.findall(r"^\| (`.+`) \| ([A-Z_]+) \| (\w+) \| (.*)$", page, re.MULTILINE):
        # REQUEST_TIMED_OUT can have either outcome, and the table needs "not_executed".
        is_unknown = meaning.startswith("Outcome `unknown`.")
        for reason in re.findall(r"\w+", reasons):
            errors[reason] = code, {"outcome": "unknown" if is_unknown else "not_executed", "retry": retry}
    return errors


ERRORS = _documented_errors()


def abort(context: Any, origin: str, status: str, message: str) -> None:
    code = status
    if origin == "controller":
        code, facts = ERRORS[status]
        info = ErrorInfo(domain="kvorum", reason=status, metadata=facts).SerializeToString()
        details = Status(code=grpc.StatusCode[code].value[0], message=message,
                         details=[{"type_url": "type.googleapis.com/google.rpc.ErrorInfo", "value": info}])
        context.set_trailing_metadata([("grpc-status-details-bin", details.SerializeToString())])
    context.abort(grpc.StatusCode[code], message)


def _is_farewell(method: str, request: bytes) -> bool:
    """Whether the client sends this request because it is shutting down."""
    if method == "ClaimPartitions":
        return bool(v1.ClaimPartitionsRequest.FromString(request).progress.is_stopping)
    return method == "Heartbeat" and bool(v1.HeartbeatRequest.FromString(request).want_shutdown)


class ScriptedController(grpc.GenericRpcHandler):  # type: ignore[misc]
    """Serves one case. A status with "*" is repeated until `has_warned` returns true."""

    def __init__(self, case: Case, has_warned: Callable[[], bool]) -> None:
        self._case, self._has_warned = case, has_warned
        self._method = FAILING_METHOD[case.operation]
        *earlier, last = case.status.rstrip("*").split(",")
        self._stopped = threading.Event()
        self._lock = threading.Lock()  # guards the next four
        self._failures = [*(("proxy", status) for status in earlier), (case.origin, last)]
        self._successes_left = int(case.has_worked and case.operation not in ONLY_AFTER)
        self._was_forwarded = False
        self.reaction = ""  # "retry", "forward" or "reset"; empty if no call has followed the failure
        self._server = grpc.server(ThreadPoolExecutor(8), [self], options=[("grpc.so_reuseport", 0)])
        ports = [self._server.add_insecure_port("127.0.0.1:0") for _ in range(2 if case.operation == "pair" else 1)]
        self.endpoints = ",".join(f"127.0.0.1:{port}" for port in ports)
        self._server.start()

    @property
    def has_failed(self) -> bool:
        return not self._failures

    def close(self) -> None:
        self._stopped.set()
        self._server.stop(None).wait()

    def service(self, details: Any) -> Any:
        method = details.method.rpartition("/")[2]
        if method not in RESPONSES:
            return None
        return grpc.unary_stream_rpc_method_handler(lambda request, context: self._serve(method, request, context))

    def _serve(self, method: str, request: bytes, context: Any) -> Iterator[bytes]:
        response = RESPONSES[method].SerializeToString()
        if method not in (self._method, RESETTING_METHOD.get(self._case.operation)) or _is_farewell(method, request):
            yield response
            if method == "Subscribe":
                self._stopped.wait()
            return
        with self._lock:
            is_served, failure = self._advance(method, request, "kvorum-forward" in dict(context.invocation_metadata()))
        if is_served:
            yield response
        if failure is not None:
            abort(context, *failure)

    def _advance(self, method: str, request: bytes, forwards: bool) -> tuple[bool, tuple[str, str, str] | None]:
        """Returns whether to send the response, and the origin, status and message of the error that follows."""
        if self.has_failed:
            self.reaction = self.reaction or self._reaction_in(method, request, forwards)
            return False, ("controller", FINAL_REASON.get(method, "INCONSISTENT_CLUSTER_ID"), "the case is over")
        if method != self._method:
            return True, None
        is_served, self._successes_left = self._successes_left > 0, 0
        if is_served and method != "Subscribe":
            return True, None
        self._was_forwarded = forwards
        is_repeated = self._case.status.endswith("*") and not self._has_warned()
        return is_served, (*(self._failures[0] if is_repeated else self._failures.pop(0)), MESSAGE)

    def _reaction_in(self, method: str, request: bytes, forwards: bool) -> str:
        has_dropped_position = (method == "Subscribe" and self._case.has_worked
                                and not v1.SubscribeRequest.FromString(request).HasField("resume_from"))
        if method != self._method or has_dropped_position:
            return "reset"
        return "forward" if forwards and not self._was_forwarded else "retry"
