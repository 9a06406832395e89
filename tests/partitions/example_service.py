"""Runs client/examples/sharded_service.py, and sends requests to it."""
import collections
import contextlib
import http.client
import itertools
import json
import threading
import zlib
from concurrent.futures import ThreadPoolExecutor
from typing import Iterator

from fleet import PYTHON_ENVIRONMENT
from harness import CALL_TIMEOUT_S, TOP, Process, Quorum, wait_for

SHARDS = 12
KEYS = {zlib.crc32(f"/{n}".encode()) % SHARDS: f"/{n}" for n in range(200)}.values()  # one for each shard


def request(address: str, method: str, path: str) -> bytes | None:
    """Returns the body of a successful response, or None."""
    connection = http.client.HTTPConnection(address, timeout=CALL_TIMEOUT_S)
    with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
        connection.request(method, path)
        with connection.getresponse() as response:
            return response.read() if response.status == 200 else None
    return None


def allow_service(quorum: Quorum, user: str, topic: str) -> None:
    """Creates the ACLs that the manual lists for the example."""
    for operation, kind, name in (("cluster-action", "topic", topic), ("describe", "topic", topic),
                                  ("describe", "cluster", "kafka-cluster"), ("all", "entry", f"{topic}/")):
        quorum.ctl("acl", "create", f"--principal=User:{user}", f"--operation={operation}", f"--resource-type={kind}",
                   f"--name={name}", f"--pattern={'prefixed' if kind == 'entry' else 'literal'}")


class ExampleService:
    def __init__(self, quorum: Quorum) -> None:
        self.quorum = quorum
        self.nodes: dict[int, Process] = {}
        self.addresses: dict[int, str] = collections.defaultdict(quorum.free_address)

    def create_topic(self, *flags: str) -> None:
        self.quorum.ctl("topic", "create", "shards", "--exclusive", f"-p{SHARDS}", *flags)

    def start(self, node: int, endpoints: str, *flags: str) -> None:
        self.nodes[node] = self.quorum.spawn(
            TOP / "client/examples/sharded_service.py", self.addresses[node], f"--endpoints={endpoints}",
            *self.quorum.tls_flags("visits"), *flags, env=PYTHON_ENVIRONMENT)
        wait_for(lambda: request(self.addresses[node], "GET", "/readyz"), self.nodes[node])

    def stop(self, node: int) -> None:
        assert self.nodes[node].stop() == 0, self.nodes[node]

    def served_by(self, node: int) -> set[str]:
        return {key for key in KEYS if request(self.addresses[node], "GET", key)}

    def await_shares(self, *nodes: int) -> None:
        def is_even() -> bool:
            shares = [self.served_by(node) for node in nodes]
            return set().union(*shares) == set(KEYS) and {len(share) for share in shares} == {SHARDS // len(nodes)}
        wait_for(is_even, self.nodes[nodes[-1]], interval=0.25)

    def ask_owner(self, method: str, key: str) -> bytes:
        def ask_all() -> bytes | None:
            return next(filter(None, (request(each, method, key) for each in list(self.addresses.values()))), None)
        return wait_for(ask_all, f"an owner of {key}", interval=0.01)

    @contextlib.contextmanager
    def traffic(self) -> Iterator[None]:
        """Sends requests during the block. It checks that no acknowledged visit is lost."""
        is_over, visits = threading.Event(), collections.Counter[str]()

        def send() -> None:
            for key in itertools.takewhile(lambda _: not is_over.wait(0.005), itertools.cycle(KEYS)):
                answer = self.ask_owner("POST", key)
                visits[key] += 1
                assert json.loads(answer)["visits"] == visits[key], (key, answer, visits[key])

        with ThreadPoolExecutor() as pool:
            sender = pool.submit(send)
            try:
                yield
            finally:
                is_over.set()
        sender.result()
        assert {key: json.loads(self.ask_owner("GET", key))["visits"] for key in visits} == visits
