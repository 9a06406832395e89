"""Plays one seeded history on both sides, and compares the partitions after every event."""
import collections
import dataclasses
import itertools
import random
from typing import Callable

import messages
from controllers import kafka_uuid
from histories.rules import RULES, Difference
from histories.side import Partition, Side
from messages import Json, Request, error_codes

BROKERS, TOPICS = 4, 6
UNIQUE_NUMBERS = itertools.count(1 << 20)


@dataclasses.dataclass
class Broker:
    id: int
    directories: list[str]
    is_running: bool = False
    stopped_cleanly: bool = False
    failed: list[str] = dataclasses.field(default_factory=list)
    placement: dict[str, str] = dataclasses.field(default_factory=dict)  # the directory of each topic

    def has_lost(self, topic: str) -> bool:
        return topic in self.placement and self.placement[topic] not in set(self.directories) - set(self.failed)


class History:
    """Each history has its own brokers and topics, so that several can share the clusters."""

    def __init__(self, seed: int, kraft: Side, kvorum: Side, counts: collections.Counter[str]) -> None:
        self._seed, self._sides, self._counts = seed, (kraft, kvorum), counts
        self._random = random.Random(seed)
        self._brokers = {node: Broker(node, [kafka_uuid(next(UNIQUE_NUMBERS)) for _ in range(1 + node % 2)])
                         for node in range(10_000 + seed * 10, 10_000 + seed * 10 + BROKERS)}
        self._topics: dict[str, Partition] = {}
        self._emptied: dict[str, set[int]] = collections.defaultdict(set)
        self._unclean_topics: set[str] = set()
        self.unexplained: list[str] = []
        for broker in self._brokers.values():
            self._start(broker)

    def play(self, event: str, action: Callable[[Side], Json], subject: str = "") -> None:
        """A topic that differs afterwards is dropped from the history, because its two states have diverged."""
        errors = [error_codes(action(side)) for side in self._sides]
        assert subject or not any(errors), f"seed {self._seed}: {event} failed with {errors}"
        kraft, kvorum = (side.read(list(self._topics)) for side in self._sides)
        self._counts[f"event: {event}"] += 1
        for topic, before in list(self._topics.items()):
            self._topics[topic] = kraft[topic]
            if kraft[topic] != kvorum[topic] or (topic == subject and errors[0] != errors[1]):
                lost = {node for node, broker in self._brokers.items() if broker.has_lost(topic)} | self._emptied[topic]
                difference = Difference(event, before, kraft[topic], kvorum[topic], errors[0], errors[1], lost,
                                        topic in self._unclean_topics)
                if rule := next((rule for rule in RULES if rule(difference)), None):
                    self._counts[f"rule: {rule.__name__}"] += 1
                else:
                    self.unexplained.append(f"seed {self._seed}: {difference}")
                del self._topics[topic]
            elif kraft[topic].leader >= 0:
                self._emptied[topic].clear()

    def _request(self, event: str, topic: str, request: Request) -> None:
        self.play(event, lambda side: side.ask(request), topic)

    def _running(self) -> list[Broker]:
        return [broker for broker in self._brokers.values() if broker.is_running]

    def _place_replicas(self, broker: Broker) -> None:
        """Creates the missing logs of a broker, and reports their directories."""
        for topic, partition in list(self._topics.items()):
            if broker.id not in partition.replicas:
                broker.placement.pop(topic, None)
            elif broker.placement.get(topic) not in broker.directories:
                if topic in broker.placement:
                    self._emptied[topic].add(broker.id)
                broker.placement[topic] = self._random.choice(broker.directories[len(broker.failed):])
                self.play("assign", lambda side: side.assign(broker.id, topic, broker.placement[topic]), topic)

    def _start(self, broker: Broker) -> None:
        if self._random.random() < (0.5 if broker.failed else 0.15):
            broker.directories[0], broker.stopped_cleanly = kafka_uuid(next(UNIQUE_NUMBERS)), False
        broker.failed, broker.is_running = [], True
        incarnation = next(UNIQUE_NUMBERS)
        self.play("register",
                  lambda side: side.register(broker.id, incarnation, broker.directories, broker.stopped_cleanly))
        self._place_replicas(broker)
        self.play("unfence", lambda side: side.report(broker.id))

    def restart_some_brokers(self) -> None:
        for broker in self._random.sample(list(self._brokers.values()), BROKERS):
            if not broker.is_running and self._random.random() < 0.8:
                self._start(broker)

    def _disturb(self, broker: Broker) -> None:
        if len(broker.directories) > 1 and not broker.failed and self._random.random() < 0.3:
            broker.failed = broker.directories[:1]
            self.play("fail disk", lambda side: side.report(broker.id, offlineLogDirs=broker.failed))
            return
        broker.is_running, broker.stopped_cleanly = False, self._random.random() < 0.5
        if broker.stopped_cleanly:
            self.play("shut down", lambda side: side.report(broker.id, False, wantShutDown=True))
        else:
            self.play("crash", lambda side: side.report(broker.id, False, wantFence=True))

    def _change(self, topic: str, partition: Partition) -> None:
        draw = self._random.randrange(10)
        if draw < 4 and partition.leader >= 0:
            able = [broker.id for broker in self._running() if not broker.has_lost(topic)]
            isr = [node for node in partition.replicas
                   if node == partition.leader or (node in able and self._random.random() < 0.7)]
            self.play("change ISR", lambda side: side.set_isr(topic, partition, isr), topic)
        elif draw < 7 and partition.adding | partition.removing and self._random.random() < 0.7:
            self._request("cancel", topic, messages.reassign((topic, 0, None)))
        elif draw < 7:
            target = self._random.sample(list(self._brokers), self._random.randint(1, 3))
            self._request("reassign", topic, messages.reassign((topic, 0, target)))
        elif draw < 8:
            self._request("elect", topic, messages.elect_leaders(self._random.randrange(2), [(topic, [0])]))
        else:
            key, value = self._random.choice([*(("min.insync.replicas", number) for number in "123"),
                                              ("unclean.leader.election.enable", "true")])
            if value == "true":
                self._unclean_topics.add(topic)
            self._request(key, topic, messages.alter_configs((messages.TOPIC, topic, [(messages.SET, key, value)])))

    def step(self) -> None:
        # An expired session or another history can trigger a due unclean election, which the next event could hide.
        if any(self._topics[topic].leader < 0 for topic in self._unclean_topics & self._topics.keys()):
            self.play("none", lambda side: {})
        running = self._running()
        while running and len(self._topics) < TOPICS:
            topic, leader = f"t{next(UNIQUE_NUMBERS)}", self._random.choice(running).id
            followers = self._random.sample(sorted(self._brokers.keys() - {leader}), self._random.choice((0, 1, 2, 2)))
            for side in self._sides:
                side.create(topic, [leader, *followers])
            self._topics |= self._sides[0].read([topic])
        for broker in self._brokers.values():
            if broker.is_running:
                self._place_replicas(broker)
                continue
            for topic, partition in self._topics.items():
                if broker.id not in partition.replicas:
                    broker.placement.pop(topic, None)
                elif len(broker.directories) == 1:  # the controller assumes the only directory
                    broker.placement.setdefault(topic, broker.directories[0])
        if running and self._random.random() < 0.15:
            self._disturb(self._random.choice(running))
        elif self._topics:
            self._change(*self._random.choice(list(self._topics.items())))
