"""Controls the nodes of any client library, and checks the history of their grants.

A driver takes ID PORT ENDPOINTS LEASE_MS TRAITS. It runs a Node for the topic "shards" as broker ID, and a
ReplicatedNode for "counters" as broker ID + 100. TRAITS is text that can contain these words about the Node:

    ephemeral            it has no id
    concurrent           its concurrency is 4
    prepares             it has on_prepare and on_cancelled, which print "prepared" or "cancelled" with PARTITION
    watches              it must print "ended TOKEN TIME" at each loss event

The environment variables NODE_WITNESS and NODE_CAPACITY set the Node's options with these names.
Its callbacks print "gained" or "lost" with TOPIC PARTITION TOKEN TIME, where times are nanoseconds of CLOCK_MONOTONIC.
The Node's other timeouts equal its lease. It answers each of these commands with a line that starts with "=":

    key KEY              the partition that grant_for returns, or -1
    ready, proven        the same word, if the Node is
    owned TOPIC COUNT    the time before the check, and each partition's token or -1
    route KEY            the partition and the address
    epoch, errors        the ReplicatedNode's broker epoch; why the nodes have failed
    guard                the topic id, partition and leader epoch in the guard of the grant of counters 0
    refuse PARTITION     makes on_prepare and on_gained fail for that partition
    hang PARTITION       makes them hang, until another partition is named
    delay CALLBACK MS    sets the duration of the callback "prepare", "gained" or "lost" for shards
    block, unblock       makes on_lost hang, and lets it return
    load PARTITION AMOUNT
                         calls add_load, if the Node owns that partition
    fork                 forks a child that ends at once, and waits for it; Java and Go run the program `true`
    spawn                starts `sleep 60` without closing descriptors, and answers with its process id
    interrupt            sends a signal to each thread, or interrupts it in Java, and collects garbage
    required|caught-up|lagging|recovered PARTITION TOKEN FOLLOWER EPOCH
                         the required replicas after that report
    lock KEY             takes the lock KEY-lock, and from then on prints "saw VALUE" for each value of the entry KEY
    put KEY VALUE        writes an entry, guarded by that lock
    time library|stub    writes with the library, or with a plain stub for the first endpoint;
                         these three answer with their duration

"stop" shuts it down gracefully. The Go driver's Node is always ephemeral and concurrent.
"""
import atexit
import dataclasses
import functools
import itertools
import os
import shutil
import tempfile
import threading
from pathlib import Path
from typing import Iterator

from harness import TOP, Process, Quorum, Relay, run, wait_for

HERE = Path(__file__).resolve().parent
PYTHON_ENVIRONMENT = {**os.environ, "PYTHONPATH": str(TOP / "client/python")}
REPLICA_ID_OFFSET = 100


def built_languages(bin_dir: Path) -> list[str]:
    """Leaves out Go if the test go_build was skipped."""
    return ["cpp", "python", "java", *(["go"] if (bin_dir / "go_node_driver").exists() else [])]


@functools.cache
def driver_command(bin_dir: Path, language: str) -> list[str | Path]:
    if language != "java":
        return [{"cpp": bin_dir / "node_driver", "go": bin_dir / "go_node_driver",
                 "python": HERE / "node_driver.py"}[language]]
    classpath = (bin_dir.parent / "tests/java/maven/classpath").read_text(encoding="utf-8").strip()
    classes = tempfile.mkdtemp(prefix="kvorum-test-")
    atexit.register(shutil.rmtree, classes)
    run("javac", "-cp", classpath, "-d", classes, HERE / "NodeDriver.java")
    return ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{classpath}:{classes}", "NodeDriver"]


def start_witness(quorum: Quorum, path: Path, *flags: str) -> Process:
    witness = quorum.spawn(quorum.bin_dir / "kvorumctl", "--endpoints", quorum.endpoints, "node", "witness", path,
                           *flags, name="witness")
    witness.expect("listening")
    return witness


@dataclasses.dataclass
class Tenure:
    """One grant, as its node reported it."""

    partition: int
    gained: int
    token: int
    node: int
    last_owned: int  # owns() was true at this time or later; 0 if it was never seen
    lost: int | None = None


class Member:
    """One node, across its restarts. If it is `relayed`, clearing `link` cuts it off from the controllers."""

    def __init__(self, quorum: Quorum, node_id: int, command: list[str | Path], lease_s: float,
                 endpoints: str, relayed: bool, traits: str = "", **options: object) -> None:
        self.id, self.replica_id, self.address = node_id, node_id + REPLICA_ID_OFFSET, quorum.free_address()
        self.link = threading.Event()
        self.link.set()
        self.relays = [quorum.enter_context(Relay(each, self.link)) for each in endpoints.split(",") if relayed]
        endpoints = ",".join(relay.address for relay in self.relays) or endpoints
        self._quorum = quorum
        self._command = [*command, str(node_id), self.address.split(":")[1], endpoints, str(int(lease_s * 1000)),
                         traits]
        self._environment = PYTHON_ENVIRONMENT | {f"NODE_{name.upper()}": str(each) for name, each in options.items()}
        self._processes: list[Process] = []
        self._last_owned: dict[tuple[str, int, int], int] = {}
        self.start()

    @property
    def process(self) -> Process:
        return self._processes[-1]

    def broker_id(self) -> str:
        """Returns the id that the Node has now, or its fixed id if it is not registered."""
        brokers = self._quorum.ctl("broker", "list")["brokers"]
        return str(max((each["broker_id"] for each in brokers
                        if each["ephemeral"] and each["name"] == f"node-{self.id}"), default=self.id))

    def start(self) -> None:
        self._processes.append(self._quorum.spawn(*self._command, name=f"node-{self.id}", env=self._environment))

    def begin_stop(self) -> None:
        self._send(self.process, "stop")

    def stop(self) -> None:
        self.begin_stop()
        assert self.process.wait() == 0, self.process

    @staticmethod
    def _send(process: Process, *words: object) -> None:
        assert process.popen.stdin is not None
        os.write(process.popen.stdin.fileno(), (" ".join(map(str, words)) + "\n").encode())

    def kill(self) -> None:
        self.process.popen.kill()
        self.process.wait()

    def ask(self, *words: object) -> list[str]:
        """Returns the answer, or raises ConnectionError if the process has ended. One thread at a time may ask."""
        process = self.process
        seen = len(process.lines)
        self._send(process, *words)

        def answer() -> str | None:
            if not process.is_running():
                raise ConnectionError(f"node {self.id} has ended:\n{process}")
            return next((line for line in process.lines[seen:] if line.startswith("=")), None)

        return wait_for(answer, process, interval=0.002).split()[1:]

    def owned(self, topic: str = "shards", count: int = 6) -> dict[int, int]:
        """Returns the tokens of the partitions for which owns() is true."""
        time, *tokens = map(int, self.ask("owned", topic, count))
        owned = {partition: token for partition, token in enumerate(tokens) if token >= 0}
        self._last_owned.update({(topic, *grant): time for grant in owned.items()})
        return owned

    def report(self, report: str, partition: int, token: int, follower: int = 0, epoch: int = 0) -> set[int]:
        return set(map(int, self.ask(report, partition, token, follower, epoch)))

    def tenures(self, topic: str) -> Iterator[Tenure]:
        """Also checks that the callbacks alternate."""
        for process in self._processes:
            current: dict[int, Tenure] = {}
            for event, *numbers in process.find(rf"(gained|lost) {topic} (\d+) (\d+) (\d+)$"):
                partition, token, time = map(int, numbers)
                assert (event == "lost") == (partition in current), f"node {self.id} {event} {partition} twice"
                if event == "gained":
                    last_owned = self._last_owned.get((topic, partition, token), 0)
                    current[partition] = Tenure(partition, time, token, self.id, last_owned)
                else:
                    assert current[partition].token == token
                    yield dataclasses.replace(current.pop(partition), lost=time)
            yield from current.values()


class Fleet:
    def __init__(self, quorum: Quorum) -> None:
        self.quorum = quorum
        self.members: list[Member] = []

    def __str__(self) -> str:
        return "".join(f"\nnode {member.id}: {line}" for member in self.members
                       for line in member.process.find("^[^=].*")[-30:])

    def add(self, language: str, lease_s: float, endpoints: str = "", relayed: bool = True, traits: str = "",
            **options: object) -> Member:
        """Starts a node, and waits until its brokers are active. The options are `witness` and `capacity`."""
        member = Member(self.quorum, len(self.members) + 1, driver_command(self.quorum.bin_dir, language), lease_s,
                        endpoints or self.quorum.endpoints, relayed, traits, **options)
        self.members.append(member)
        wait_for(lambda: member.ask("ready"), self)
        wait_for(lambda: member.replica_id in self.active_brokers(), self)
        return member

    def active_brokers(self) -> set[int]:
        return {each["broker_id"] for each in self.quorum.ctl("broker", "list")["brokers"] if not each["fenced"]}

    def create_shards(self, count: int = 6, *flags: str) -> None:
        self.quorum.ctl("topic", "create", "shards", "--exclusive", "--partitions", str(count), *flags)

    def create_counters(self, count: int, *flags: str) -> None:
        """Gives each partition a replica on every node. The first node leads partition 0."""
        ids = [str(member.replica_id) for member in self.members]
        orders = itertools.cycle(",".join(ids[first:] + ids[:first]) for first in range(len(ids)))
        self.quorum.ctl("topic", "create", "counters", *flags,
                        *(f"--assignment={partition}:{next(orders)}" for partition in range(count)))

    def await_shares(self, *members: Member, count: int = 6) -> None:
        """Waits until these nodes own all shards in equal parts."""
        wait_for(lambda: all([len(member.owned(count=count)) == count // len(members) for member in members]), self)

    def hand_overs(self, topic: str = "shards") -> list[tuple[Tenure, Tenure]]:
        """Returns the consecutive grants of each partition."""
        tenures = sorted((tenure for member in self.members for tenure in member.tenures(topic)),
                         key=lambda tenure: (tenure.partition, tenure.token))
        return [(old, new) for old, new in itertools.pairwise(tenures) if old.partition == new.partition]

    def violations(self, topic: str = "shards") -> list[tuple[Tenure, Tenure]]:
        """Returns the grants that were still owned after a grant with the same or a higher token had begun."""
        return [(old, new) for old, new in self.hand_overs(topic)
                if old.token == new.token or old.last_owned >= new.gained]
