"""A secured cluster with several users, and a gRPC client that never retries."""
import re
import sys
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

import grpc

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "brokers"))
from from_clone import BIN, kvorum, v1  # noqa: E402
from harness import CALL_TIMEOUT_S, Process, Quorum, wait_for  # noqa: E402

__all__ = ["BIN", "CALL_TIMEOUT_S", "Cluster", "Process", "Tenant", "acl", "wait_for", "outcome", "v1"]

LONG_S = 3600
METHODS = {method.name: method for name, module in list(sys.modules.items()) if name.startswith("kvorum.v1.")
           for service in module.DESCRIPTOR.services_by_name.values() for method in service.methods}
# Keeps the flow-control window small, so that the server notices when a response is not read.
SMALL_WINDOW = [("grpc.http2.bdp_probe", 0)]


def outcome(call: Any) -> str:
    """Waits for a unary call or the first message of a stream. Returns "OK" or the error's reason."""
    try:
        _ = call.result() if getattr(call, "is_unary", False) else next(call)
    except grpc.RpcError as error:
        status = kvorum.errors.parse_status(error)
        return str(status.reason or status.code)
    return "OK"


def acl(user: str, kind: str, name: str) -> v1.AclBinding:
    """Allows everything on the resources that start with `name`, or on the cluster."""
    pattern = v1.ACL_PATTERN_TYPE_LITERAL if kind == "CLUSTER" else v1.ACL_PATTERN_TYPE_PREFIXED
    return v1.AclBinding(principal=f"User:{user}", host="*", operation=v1.ACL_OPERATION_ALL, resource_name=name,
                         resource_type=f"ACL_RESOURCE_TYPE_{kind}", pattern_type=pattern,
                         permission=v1.ACL_PERMISSION_ALLOW)


class Tenant:
    """One connection of one user. Methods are named as in the schema, such as "Put"."""

    def __init__(self, certificates: Path, user: str, address: str) -> None:
        self.user, self.address = user, address
        files = [(certificates / user / name).read_bytes() for name in ("ca.crt", "tls.key", "tls.crt")]
        options = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0), *SMALL_WINDOW]
        self.channel = grpc.secure_channel(address, grpc.ssl_channel_credentials(*files), options)

    def _stub(self, name: str, shape: str) -> Any:
        method = METHODS[name]
        return getattr(self.channel, shape)(f"/{method.containing_service.full_name}/{name}",
                                            lambda request: request.SerializeToString(),
                                            getattr(v1, method.output_type.name).FromString)

    def call(self, method: str, **fields: Any) -> Any:
        return self.start(method, timeout=CALL_TIMEOUT_S, **fields).result()

    def ask(self, method: str, **fields: Any) -> str:
        """Returns the outcome of a unary call."""
        return outcome(self.start(method, timeout=CALL_TIMEOUT_S, **fields))

    def start(self, method: str, timeout: float = LONG_S, **fields: Any) -> Any:
        """Starts a unary call and returns its future."""
        request = getattr(v1, METHODS[method].input_type.name)(**fields)
        call = self._stub(method, "unary_unary").future(request, timeout=timeout, wait_for_ready=True)
        call.is_unary = True
        return call

    def stream(self, method: str, **fields: Any) -> Any:
        """Starts a call whose responses are read only on demand. The method can also be unary."""
        return self._stub(method, "unary_stream")(getattr(v1, METHODS[method].input_type.name)(**fields),
                                                  timeout=LONG_S, wait_for_ready=True)

    def pipeline(self, messages: Iterable[v1.WriteRequest]) -> Any:
        return self._stub("Write", "stream_stream")(iter(messages), timeout=LONG_S, wait_for_ready=True)

    def fill(self, namespace: str, count: int, size: int) -> None:
        """Writes `count` entries with values of `size` bytes."""
        step = min(1000, 2_000_000 // size)
        for first in range(0, count, step):
            puts = [{"put_entry": {"namespace": namespace, "key": f"k{i}", "value": bytes(size)}}
                    for i in range(first, min(first + step, count))]
            self.call("Commit", operations=puts)

    def far_future(self) -> v1.Position:
        position: v1.Position = self.call("DescribeQuorum").header.committed
        position.offset += 10**9
        return position

    def open_sessions(self, count: int) -> list[str]:
        sessions: list[str] = []
        while len(sessions) < count:  # in small batches, which fit a share while others fill the budget
            calls = [self.start("OpenSession", ttl={"seconds": LONG_S}) for _ in range(min(100, count - len(sessions)))]
            sessions += [call.result().session_id for call in calls]
        return sessions


class Cluster(Quorum):
    """Each of `users` owns the namespace and the topic prefix of its name. "nobody" has no permissions."""

    def __init__(self, size: int, users: Sequence[str], flags: Sequence[str] = (), memory_cap: int = 0) -> None:
        super().__init__(BIN, size, secure=True, flags=flags)
        self._users = users
        self.certificate_flags = ["--brokers", "3", "--users", ",".join([*users, "nobody"])]
        if memory_cap:
            # Each jemalloc arena reserves address space, and their default number grows with the cores.
            # The default stacks of 8 MiB would reserve over 400 MiB, of which the threads use very little.
            self.launcher = ["env", "MALLOC_CONF=narenas:4", "prlimit", f"--as={memory_cap}", f"--stack={2 << 20}",
                             "--core=0"]

    def __enter__(self) -> "Cluster":
        super().__enter__()
        try:
            self.first_leader = self.leader()
            self.admin = self.tenant("admin")
            self.admin.call("CreateAcls", acls=[acl(user, kind, user + end) for user in self._users
                                                for kind, end in (("ENTRY", "/"), ("TOPIC", "_"))])
        except BaseException:
            self.close()
            raise
        return self

    def tenant(self, user: str) -> Tenant:
        tenant = Tenant(self.certificates, user, self.addresses[self.first_leader])
        self.callback(tenant.channel.close)
        return tenant

    def start_broker(self, broker_id: int) -> Process:
        """Returns once the broker is unfenced."""
        broker = self.spawn(BIN / "demo_broker", "--id", str(broker_id), "--endpoints", self.endpoints,
                            "--print-updates", "false", *self.tls_flags(f"broker-{broker_id}"))
        wait_for(lambda: any(each.broker_id == broker_id and not each.fenced
                             for each in self.admin.call("ListBrokers").brokers), broker)
        return broker

    def scrape(self) -> str:
        return self.metrics_page(self.first_leader)

    def metric(self, name: str, **labels: str) -> float:
        """Returns the sum of the leader's series that have these labels."""
        series = re.findall(rf"^{name}(\{{.*\}})? (\S+)$", self.scrape(), re.MULTILINE)
        return sum(float(value) for found, value in series
                   if all(f'{key}="{wanted}"' in found for key, wanted in labels.items()))

    def await_used(self, resource: str, count: int) -> None:
        wait_for(lambda: self.metric("kvorum_limit_used", resource=resource, unit="count") == count,
                 f"{count} {resource} in use")
