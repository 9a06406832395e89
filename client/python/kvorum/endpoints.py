"""Maps nodes to endpoints, keeps a connection to each, and chooses the one to try next."""
import asyncio
import dataclasses
import re
import time
from typing import Iterable, Mapping

import grpc

from .batching import Batcher
from .connection import Connection
from .errors import CallError, ServedMethods
from .fork import check_grpc_is_usable, note_closed_client
from .loop import Loop
from .members import MemberFinder
from .outage import OutageLog
from .tls import Credentials, Tls

DEFAULT_PORT = 7400
MAX_ENDPOINTS = 64
# The connect timeout starts at the first value and doubles after each timeout, up to the second.
CONNECT_S, MAX_CONNECT_S = 0.3, 2.4
CHANNEL_OPTIONS: dict[str, int | str] = {
    "grpc.keepalive_time_ms": 20_000,
    "grpc.keepalive_timeout_ms": 5_000,
    "grpc.http2.ping_timeout_ms": 5_000,  # newer versions of grpcio apply this one to keepalive pings
    "grpc.http2.max_pings_without_data": 0,  # a subscriber only listens
    # A fixed window replaces the pings that measure the bandwidth. It is large, for snapshots over long links.
    "grpc.http2.bdp_probe": 0,
    "grpc.http2.lookahead_bytes": 16 << 20,
    "grpc.enable_http_proxy": 0,
    "grpc.use_local_subchannel_pool": 1,  # else a new channel shares the connection of the one before
    "grpc.max_receive_message_length": 16 << 20,
}


def _reconnect_options(connect_s: float) -> dict[str, int | str]:
    """Applies the connect timeout when gRPC itself reopens, during a call, a connection that closed while idle.

    gRPC's timeout is the larger of the two options. The margin lets the first probe of a channel time out before it.
    """
    return {"grpc.min_reconnect_backoff_ms": round(connect_s * 1000) + 100, "grpc.initial_reconnect_backoff_ms": 100}


def parse_endpoints(given: str | Iterable[str]) -> list[str]:
    endpoints: dict[str, None] = {}
    for item in given.split(",") if isinstance(given, str) else given:
        if not (item := item.strip(" \t\r\n\"'")):  # as an env file leaves them
            continue
        match = re.fullmatch(r"(\[[\w:.%]+\]|[\w.-]+)(?::([0-9]{1,5}))?", item)
        if not match or not 1 <= (port := int(match[2] or DEFAULT_PORT)) <= 65535:
            raise ValueError(f"endpoint {item!r} is not host:port with a port of 1 to 65535")
        endpoints[f"{match[1]}:{port}"] = None
    if not 1 <= len(endpoints) <= MAX_ENDPOINTS:
        raise ValueError(f"{len(endpoints)} endpoints given; name 1 to {MAX_ENDPOINTS} as host:port,host:port")
    return list(endpoints)


@dataclasses.dataclass
class _Place:
    outage: OutageLog
    connection: Connection | None = None
    dial: asyncio.Task[Connection | CallError] | None = None
    connect_s: float = CONNECT_S
    is_failing: bool = False
    node_id: int | None = None  # the node that answered there
    batcher: Batcher = dataclasses.field(default_factory=Batcher)


class Endpoints:
    """The endpoints of a client, whose loop this object starts. Used on the loop only."""

    def __init__(self, given: str | Iterable[str], tls: Tls | None, options: Mapping[str, int | str],
                 discovers_members: bool = True) -> None:
        check_grpc_is_usable()
        self.configured = parse_endpoints(given)
        self._credentials = None if tls is None else Credentials(tls)
        self._options = {**CHANNEL_OPTIONS, **options}
        if tls is not None and tls.server_name:
            self._options["grpc.ssl_target_name_override"] = tls.server_name
        self._places = {endpoint: _Place(OutageLog(f"connect to {endpoint}")) for endpoint in self.configured}
        self._turn = 0
        self.leader = ""
        self.served = ServedMethods()
        self._discovers_members = discovers_members
        self._members = MemberFinder(self.configured, self.connect, lambda endpoint: setattr(self, "leader", endpoint))
        self.loop = Loop()

    @property
    def candidates(self) -> list[str]:
        return self._members.candidates

    def in_turn(self, turn: int) -> str:
        """Cycles through the configured endpoints and then the learned ones."""
        return self._members.candidates[turn % len(self._members.candidates)]

    def preferred(self) -> str:
        return self.leader or self.in_turn(self._turn)

    @property
    def has_one_address(self) -> bool:
        return len(self._members.candidates) == 1

    def move_on(self, endpoint: str, error: CallError, asked_to_forward: bool) -> None:
        """Chooses the endpoint after a failed attempt. An unverified address is tried only if forwarding has failed."""
        leader = self.leader_named_by(endpoint, error)
        self.avoid(endpoint)
        if leader and (asked_to_forward or leader in self._members.candidates):
            self.leader = leader

    def avoid(self, endpoint: str) -> None:
        if self.leader == endpoint:
            self.leader = ""
        if self.in_turn(self._turn) == endpoint:
            self._turn += 1

    def on_answer(self, endpoint: str, node_id: int) -> None:
        if self._discovers_members:
            self._members.refresh_if_due()
        place = self._place(endpoint)
        if node_id >= 0 or place.node_id is None:
            place.node_id = node_id

    def leader_named_by(self, endpoint: str, error: CallError) -> str:
        """Returns the endpoint to try for the leader that `endpoint` named, or "" for any.

        Configured endpoints go first, because an advertised address may be unreachable behind a
        NAT.
        """
        leader_id, advertised = error.number("leader_id"), error.metadata.get("leader_endpoint", "")
        if leader_id < 0:
            return ""
        self.on_answer(endpoint, error.number("node_id"))
        known = [name for name, place in self._places.items() if place.node_id == leader_id]
        unmet = [name for name in self.configured
                 if self._places[name].node_id is None and not self._places[name].is_failing]
        found = next(iter(known + sorted(unmet, key=lambda name: name != advertised)), advertised)
        if self.has_one_address and (found in ("", endpoint) or self._place(found).is_failing):
            # behind a load balancer, a new connection may reach another node
            self._disconnect(self._place(endpoint))
        return "" if found == endpoint else found

    async def connect(self, endpoint: str, deadline: float, is_only_choice: bool = False) -> Connection:
        """Connects before sending, so that a node that is down leaves no write's outcome unknown.
        """
        place = self._place(endpoint)
        credentials = self._credentials.current() if self._credentials else None
        if place.connection and not place.connection.is_retired and place.connection.credentials is credentials:
            return place.connection
        if place.dial is None or place.dial.done():
            if is_only_choice:
                place.connect_s = MAX_CONNECT_S
            place.dial = asyncio.create_task(self._dial(endpoint, place, credentials))
        dial = place.dial
        await asyncio.wait([dial], timeout=deadline - time.monotonic())
        result = dial.result() if dial.done() else CallError("DEADLINE_EXCEEDED", "no answer in time")
        if isinstance(result, Connection):
            return result
        how = "by TLS" if credentials else "in plaintext"
        raise CallError("UNAVAILABLE", f"no connection to {endpoint} {how}: {result.message}", retry="other_node")

    def batcher(self, endpoint: str) -> Batcher:
        return self._place(endpoint).batcher

    async def _dial(self, endpoint: str, place: _Place, credentials: object) -> Connection | CallError:
        self._disconnect(place)
        target, options = f"dns:///{endpoint}", list((_reconnect_options(place.connect_s) | self._options).items())
        channel = (grpc.insecure_channel(target, options) if credentials is None
                   else grpc.secure_channel(target, credentials, options))
        connection = Connection(self.loop, channel, credentials)
        try:
            await connection.probe(time.monotonic() + place.connect_s)
        except CallError as error:
            place.is_failing, place.node_id = True, None
            place.outage.failed(error)
            # While another controller answers, the timeout for a hung one must not keep growing.
            is_alone = all(self._places[name].is_failing for name in self.configured)
            if error._is_timeout and (is_alone or endpoint == self.leader):
                place.connect_s = min(2 * place.connect_s, MAX_CONNECT_S)
            return error
        except asyncio.CancelledError:
            connection.retire()
            raise
        place.connection, place.is_failing, place.connect_s = connection, False, CONNECT_S
        place.outage.succeeded()
        return connection

    def _place(self, endpoint: str) -> _Place:
        if endpoint not in self._places:
            if len(self._places) >= 2 * MAX_ENDPOINTS:
                oldest_hint = list(self._places)[len(self.configured)]
                self._disconnect(self._places.pop(oldest_hint))
            self._places[endpoint] = _Place(OutageLog(f"connect to {endpoint}"))
        return self._places[endpoint]

    @staticmethod
    def _disconnect(place: _Place) -> None:
        if place.connection is not None:
            place.connection.retire()
            place.connection = None

    def close(self) -> None:
        for place in self._places.values():
            self._disconnect(place)
        note_closed_client()
