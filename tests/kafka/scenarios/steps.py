"""Runs a scenario and records its outcomes in a form that can be compared between clusters."""
import dataclasses
import itertools
import json
import zlib
from typing import Callable, Iterator, Sequence

import messages
from clusters import Cluster
from harness import wait_for
from messages import Json, Request, error_codes

BROKER_ONLY, CONTROLLER_ONLY = ("broker",), ("controller",)
UNSUPPORTED_ENDPOINT_TYPE = 115
# Only the presence of these fields is compared, because their values differ between any two clusters.
VOLATILE = {"highWatermark", "logEndOffset", "leaderEpoch", "lastFetchTimestamp", "lastCaughtUpTimestamp", "port",
            "finalizedFeaturesEpoch"}
UUIDS = {"topicId", "replicaDirectoryId"}
# A KRaft controller answers these from copies of the metadata that it updates after it has acknowledged a write.
CACHED_READS = ("ApiVersions", "Describe")
MARKER_TOPIC = "visibility-marker"
MARKER_VALUES = map(str, itertools.count(1_000_000))


def create_marker_topic(cluster: Cluster) -> None:
    cluster.ask_controller(messages.create_topics(messages.topic(MARKER_TOPIC, on=[[1]])))


def sync_controller(cluster: Cluster) -> None:
    """Waits until the controller's own answers reflect all acknowledged writes.

    KRaft updates its configs before its features and ACLs. Only a second marker shows that those are current too.
    """
    address, resource = cluster.controllers.kafka_addresses[cluster.leader()], (messages.TOPIC, MARKER_TOPIC)
    read = messages.describe_configs(resource, keys=["retention.ms"])
    for value in itertools.islice(MARKER_VALUES, 2):
        cluster.ask_controller(messages.alter_configs((*resource, [(messages.SET, "retention.ms", value)])))
        wait_for(lambda: any(config["value"] == value
                             for config in cluster.driver.wire(address, *read)["results"][0]["configs"]),
                 "the controller to publish the marker", interval=0.005)


def normalize(value: Json, key: str = "") -> Json:
    """Masks volatile values, and sorts lists of structures because the protocol does not define their order."""
    if key in UUIDS:
        return "zero" if value == messages.ZERO_UUID else "set"
    if key in VOLATILE:
        return "unknown" if value < 0 else "set"
    if isinstance(value, dict):
        return {name: normalize(item, name) for name, item in sorted(value.items()) if name != "throttleTimeMs"}
    if isinstance(value, list) and value and isinstance(value[0], dict):
        return sorted((normalize(item) for item in value), key=lambda item: json.dumps(comparable(item)))
    return value


def comparable(value: Json) -> Json:
    """Removes error messages, which are recorded only for reports."""
    if isinstance(value, dict):
        return {name: comparable(item) for name, item in value.items() if name != "errorMessage"}
    return [comparable(item) for item in value] if isinstance(value, list) else value


class Session:
    """One run of a scenario. Each "$" in a request becomes a name that no other run uses."""

    def __init__(self, cluster: Cluster, title: str, route: str, raw: bool, version: int) -> None:
        self.cluster, self.route, self._raw, self._version = cluster, route, raw, version
        self.name = f"s{zlib.crc32(title.encode()):08x}"
        self.outcomes: list[Json] = []
        self._controller = next(iter(cluster.controllers.kafka_addresses.values()))
        self._broker = cluster.brokers[1].address

    def _named(self, request: Request) -> Request:
        return request[0], json.loads(json.dumps(request[1]).replace("$", self.name))

    def _sync(self, address: str, request: Request) -> None:
        """Waits until earlier writes are visible to this request on the node that will answer it."""
        if address == self._broker:
            self.cluster.sync()
        elif request[0].startswith(CACHED_READS):
            sync_controller(self.cluster)

    def record(self, outcome: Json) -> None:
        self.outcomes.append(normalize(json.loads(json.dumps(outcome).replace(self.name, "$"))))

    def call(self, request: Request) -> Json:
        """Uses the Admin client, unless the scenario is raw or Admin cannot send this request to a controller."""
        request, direct = self._named(request), self.route == "controller"
        address = self._controller if direct else self._broker
        self._sync(address, request)
        if not self._raw:
            answer = self.cluster.driver.admin(address, *request, controllers=direct)
            if not direct or UNSUPPORTED_ENDPOINT_TYPE not in error_codes(answer):
                return answer
        return self.cluster.driver.wire(address, *request, self._version)

    def ask_controller(self, request: Request) -> Json:
        self._sync(self._controller, request)
        return self.cluster.driver.wire(self._controller, *self._named(request))

    def prepare(self, request: Request) -> Json:
        answer = self.ask_controller(request)
        if error_codes(answer):
            self.record({"preparation failed": answer})
        return answer

    def ask_broker(self, request: Request) -> Json:
        self.cluster.sync()
        return self.cluster.driver.wire(self._broker, *self._named(request))


Step = Callable[[Session], object]


@dataclasses.dataclass
class Scenario:
    """A step that is a request is sent on the scenario's route, and its answer is recorded.

    `raw` bypasses the Admin client, for requests that it cannot express. `versions` repeats the scenario with raw
    requests of each version. `required` scenarios prepare the cluster for later ones, so no filter skips them.
    """

    title: str
    steps: Sequence[Step | Request]
    routes: Sequence[str] = ("broker", "controller")
    raw: bool = False
    versions: Sequence[int] = ()
    required: bool = False

    def variants(self) -> Iterator[tuple[str, str, int]]:
        """Yields the full name, the route and the request version, which is -1 for the newest."""
        for route in self.routes:
            for version in self.versions or (-1,):
                yield f"{self.title} @{route}" + (f" v{version}" if self.versions else ""), route, version

    def run(self, cluster: Cluster, name: str, route: str, version: int) -> list[Json]:
        session = Session(cluster, name, route, self.raw or bool(self.versions), version)
        for step in self.steps:
            (step if callable(step) else call(step))(session)
        return session.outcomes


def without_default_configs(answer: Json) -> Json:
    """Keeps the configs that were set dynamically. A few scenarios compare the defaults, so the others need not."""
    for result in answer.get("topics", []) + answer.get("results", []) if isinstance(answer, dict) else ():
        if result.get("configs"):
            result["configs"] = [config for config in result["configs"] if config["configSource"] not in (4, 5)]
    return answer


def call(request: Request, select: Callable[[Json], Json] = without_default_configs) -> Step:
    return lambda session: session.record(select(session.call(request)))


def given(request: Request) -> Step:
    """Sends a request straight to the controller, and records its answer only if it fails."""
    return lambda session: session.prepare(request)


def clean_up(request: Request) -> Step:
    """Undoes a change that may or may not have been made, so the answer is ignored."""
    return lambda session: session.ask_controller(request)


def given_topic(*on: Sequence[int], name: str = "$", configs: messages.Pairs = ()) -> Step:
    return given(messages.create_topics(messages.topic(name, on=on or [[1]], configs=configs)))


def see_topic(name: str = "$", placement: bool = False) -> Step:
    """Records a broker's view of a topic: its exact placement, or else the number of replicas of each partition."""
    def see(session: Session) -> None:
        partitions = [
            {"leader": one["leaderId"], "replicas": one["replicaNodes"], "isr": sorted(one["isrNodes"])}
            if placement else len(set(one["replicaNodes"]))
            for one in session.cluster.partitions(name.replace("$", session.name))]
        session.record({"partitions": dict(enumerate(partitions))})
    return see


def see_configs(kind: int, name: str = "$") -> Step:
    """Records a broker's view of the configs that were set dynamically on this resource."""
    source = {messages.TOPIC: 1, messages.BROKER: 2 if name else 3, messages.CLIENT_METRICS: 7, messages.GROUP: 8}[kind]

    def see(session: Session) -> None:
        result = session.ask_broker(messages.describe_configs((kind, name)))["results"][0]
        session.record({"configs": {one["name"]: one["value"] for one in result["configs"]
                                    if one["configSource"] == source}})
    return see
