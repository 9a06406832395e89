"""Runs stock Kafka brokers on a controller quorum."""
import argparse
import contextlib
import itertools
import re
import shutil
import signal
from pathlib import Path
from typing import Any, Callable, Iterator, Mapping, Sequence

import messages
from controllers import CLUSTER_ID, KafkaQuorum, Kraft, Kvorum, kafka_uuid, kvorum_quorum
from driver import Driver
from harness import say, wait_for
from installation import NEWEST, VERSIONS, KafkaSandbox, sandbox
from messages import NETWORK_EXCEPTION, NOT_CONTROLLER, TOPIC_ALREADY_EXISTS, Json, Request, error_codes
from security import Security

# The newest release that Kvorum and all brokers of this run support.
RELEASE = min(NEWEST[:3], *(version[:3] for version in VERSIONS))
ERROR_METRICS = ("metadata-load-error-count", "metadata-apply-error-count")
START_TIMEOUT_S = 240
RETRIABLE = {NETWORK_EXCEPTION, NOT_CONTROLLER}
UNKNOWN_BROKER_WRITE = ("AllocateProducerIds", {"brokerId": -1, "brokerEpoch": -1})  # has no effect


def copy_metadata_log(log_dir: Path, target: Path) -> Path:
    """Skips the files that a running broker is about to rename or delete. Returns `target`."""
    log = "__cluster_metadata-0"
    shutil.copytree(log_dir / log, target / log, ignore=shutil.ignore_patterns("*.tmp", "*.part", "*.deleted"))
    shutil.copy(log_dir / "meta.properties", target)
    return target


class Broker:
    def __init__(self, cluster: "Cluster", node: int, static_voters: bool) -> None:
        self._cluster, self.id, self._static_voters = cluster, node, static_voters
        self.version = VERSIONS[(node - 1) % len(VERSIONS)]
        self.address = cluster.box.free_address(f"broker-{node}")
        self.users_address = cluster.box.free_address(f"broker-{node}")  # takes SASL in a secured cluster
        self.log_dir = cluster.box.folder / f"broker-{node}"
        self.process: Any = None
        self.settings: dict[str, object] = {}  # further properties for the next start
        # This is all that a broker needs from `kafka-storage format`, and it saves a JVM start.
        self.log_dir.mkdir()
        (self.log_dir / "meta.properties").write_text(
            f"version=1\ncluster.id={CLUSTER_ID}\nnode.id={node}\ndirectory.id={kafka_uuid(node)}\n")

    def start(self) -> None:
        box, name = self._cluster.box, f"broker-{self.id}"
        properties = box.write_properties(name, {
            "node.id": self.id, "listeners": f"PLAINTEXT://{self.address}", "log.dirs": self.log_dir,
            "auto.create.topics.enable": "false", "group.initial.rebalance.delay.ms": 0,
            "offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3,
            "log.cleaner.dedupe.buffer.size": 4 << 20, "num.network.threads": 1, "num.io.threads": 2,
            "initial.broker.registration.timeout.ms": START_TIMEOUT_S * 1000,
            **(box.security.broker(self.id, self.address, self.users_address) if box.security else {}),
            **self.settings,
        }, self._cluster.controllers.broker_config(self._static_voters))
        self.process = box.start_kafka(name, self.version, properties)

    def wait_until_serving(self) -> None:
        def serves() -> bool:
            assert self.process.popen.poll() is None, f"broker {self.id} exited:\n{self.process}"
            answer = self._cluster.driver.wire(self.address, *messages.describe_cluster())
            return any(broker["brokerId"] == self.id for broker in answer.get("brokers", ()))
        wait_for(serves, f"broker {self.id} to serve", timeout=START_TIMEOUT_S, interval=0.2)

    def metric(self, name: str) -> int:
        assert self.process.popen.poll() is None, f"broker {self.id} exited:\n{self.process}"
        return int(self._cluster.driver.execute("metric", pid=self.process.popen.pid, name=name))

    def check_no_metadata_errors(self) -> None:
        counts = {name: self.metric(name) for name in ERROR_METRICS}
        faults = re.findall(r".*Encountered .* fault.*(?:\n.*){0,4}", "".join(self.process.lines))
        assert not any(counts.values()), f"broker {self.id}: {counts}\n" + "\n".join(faults[:3])

    def stop(self, how: signal.Signals = signal.SIGTERM) -> None:
        """Checks the error counts first, because they end with the process."""
        self.check_no_metadata_errors()
        self.process.popen.send_signal(how)
        self.process.popen.wait(timeout=120)
        self.process = None


class Cluster:
    def __init__(self, box: KafkaSandbox, controllers: KafkaQuorum) -> None:
        self.box, self.controllers = box, controllers
        self.driver = Driver(box)
        self.brokers: dict[int, Broker] = {}

    def add_brokers(self, *nodes: int, static_voters: Sequence[int] = (),
                    settings: Sequence[tuple[str, object]] = ()) -> None:
        """The brokers in `static_voters` use controller.quorum.voters, and the others use bootstrap servers."""
        for node in nodes:
            self.brokers[node] = Broker(self, node, node in static_voters)
            self.brokers[node].settings.update(settings)
            self.brokers[node].start()
        for node in nodes:
            self.brokers[node].wait_until_serving()
        say("brokers are serving: " + ", ".join(f"{node} ({self.brokers[node].version})" for node in nodes))

    def running_brokers(self) -> list[Broker]:
        return [broker for broker in self.brokers.values() if broker.process]

    def servers(self) -> str:
        return ",".join(broker.address for broker in self.brokers.values())

    def quorum(self) -> Json:
        """Returns the active controller's description of the metadata partition. No controller may be paused."""
        addresses = itertools.cycle(self.controllers.kafka_addresses.values())

        def ask() -> Json:
            answer = self.driver.wire(next(addresses), *messages.describe_quorum())
            partition = None if error_codes(answer) else answer["topics"][0]["partitions"][0]
            return partition if partition and partition["highWatermark"] > 0 else None
        return wait_for(ask, "an active controller", interval=0.05)

    def leader(self) -> int:
        """Returns the active controller."""
        def find() -> int | None:
            node = int(self.quorum()["leaderId"])
            # KRaft's leader describes the quorum before it accepts writes.
            if self.controllers.runs_kraft(node) and error_codes(self.driver.wire(
                    self.controllers.kafka_addresses[node], *UNKNOWN_BROKER_WRITE)) & RETRIABLE:
                return None
            return node
        return wait_for(find, "an active controller")

    def wait_for_all_voters(self) -> None:
        wait_for(lambda: all(voter["logEndOffset"] > 0 for voter in self.quorum()["currentVoters"]), "all voters")

    def ask_controller(self, request: Request) -> Json:
        """Sends a request that must succeed to the active controller, and follows a change of leader."""
        accepted: set[int] = set()

        def ask() -> Json:
            answer = self.driver.wire(self.controllers.kafka_addresses[self.leader()], *request)
            if NOT_CONTROLLER not in error_codes(answer):
                return answer
            say(f"{request[0]} is repeated, because the leader changed")
            accepted.add(TOPIC_ALREADY_EXISTS)  # the next leader may commit the first attempt
            return None
        answer: Json = wait_for(ask, f"a controller to accept {request[0]}")
        assert error_codes(answer) <= accepted, f"{request[0]} failed: {str(answer)[:500]}"
        return answer

    def admin(self, request: Request) -> Json:
        """Makes an Admin call that must succeed through the brokers."""
        answer = self.driver.admin(self.servers(), *request)
        assert not error_codes(answer), f"{request[0]} failed: {str(answer)[:500]}"
        return answer

    def sync(self) -> None:
        """Waits until all running brokers have applied everything that is committed now."""
        last = self.quorum()["highWatermark"] - 1
        for broker in self.running_brokers():
            wait_for(lambda: bool(broker.metric("last-applied-record-offset") >= last),
                     f"broker {broker.id} to apply offset {last}", interval=0.005)

    def partitions(self, topic: str) -> list[Json]:
        """Returns a broker's current view of a topic, or an empty list if the topic does not exist."""
        self.sync()
        answer = self.driver.wire(self.running_brokers()[0].address, *messages.metadata(topic))
        return sorted(answer["topics"][0]["partitions"], key=lambda partition: int(partition["partitionIndex"]))

    def copy_metadata(self, broker: int, name: str) -> Path:
        """Copies what `kafka recover` needs from a running broker into the folder `name`."""
        return copy_metadata_log(self.brokers[broker].log_dir, self.box.folder / name)

    def wait_until_in_sync(self, *topics: str) -> None:
        for topic in topics:
            wait_for(lambda: all(set(partition["isrNodes"]) == set(partition["replicaNodes"])
                                 for partition in self.partitions(topic)),
                     f"all replicas of {topic} to be in sync", timeout=180, interval=0.3)


@contextlib.contextmanager
def cluster(name: str, target: str, controllers: int = 3, release: str = RELEASE, min_insync_replicas: int = 2,
            flags: Sequence[str] = (), *, security: str = "", settings: Mapping[str, str] | None = None,
            has_own_settings: bool = False,
            configure: Callable[[Security], object] = lambda _: None) -> Iterator[Cluster]:
    """Starts controllers, and checks the brokers' metadata error counts at the end.

    `target` is "kraft" or the directory of Kvorum's programs. `flags` go to kvorumd. `security` is one of
    security.MECHANISMS, or empty for plaintext. `configure` can change its settings before anything starts.
    `settings` go into the controllers' properties files. With `has_own_settings`, Kvorum always runs without those.
    """
    with sandbox(name) as box:
        if security:
            box.security = Security(box.folder, security)
            configure(box.security)
        quorum = (Kraft(box, controllers, {**Kraft.TEST_SETTINGS, **(settings or {})}) if target == "kraft" else
                  Kvorum(box, controllers, Path(target), flags) if has_own_settings else
                  kvorum_quorum(box, controllers, Path(target), flags, settings))
        started = Cluster(box, quorum)
        quorum.bootstrap(release, min_insync_replicas)
        say(f"controller {started.leader()} of {type(quorum).__name__} is active")
        yield started
        for broker in started.running_brokers():
            broker.check_no_metadata_errors()


def argument_parser(description: str | None) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("target", help='the directory of kvorumd and kvorumctl, or "kraft" for KRaft controllers')
    return parser
