"""Measures the rows that use three stock Kafka brokers."""
import itertools
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import messages
from testbed import Testbed, milliseconds_since

BROKERS = (1, 2, 3)
# The default of both systems. Kvorum fences at most one broker early within this time.
SESSION_TIMEOUT_S = 9
# Kvorum fences early only after it has reached the broker's port, which it first tries after a heartbeat.
FIRST_KILL_S = 3
WARM_UP_TOPICS = 50
PREFERRED_ELECTION = 0


class StockBrokers:
    def __init__(self, bed: Testbed) -> None:
        self._bed, self._cluster, self._java = bed, bed.cluster, bed.java
        self._new_topics = (f"topic-{number}" for number in itertools.count())
        self._cluster.add_brokers(*BROKERS, settings=bed.options.broker_property)
        self._addresses = [broker.address for broker in self._cluster.running_brokers()]
        self._java.execute("connect_to_brokers", addresses=self._addresses)

    def _create_topic(self) -> str:
        name = next(self._new_topics)
        self._java.execute("create_topic", topic=name)
        return name

    def _warm_up(self, topics: int) -> None:
        for _ in range(topics):
            self._java.execute("create_and_look", topic=next(self._new_topics))
        self._bed.settle()

    def producer(self) -> None:
        self._kill_leaders("producer", self._create_topic())

    def spread(self) -> None:
        """Uses a partition for each order of the brokers, so that both survivors become leaders and followers."""
        topic = next(self._new_topics)
        self._cluster.admin(messages.create_topics(messages.topic(topic, on=list(itertools.permutations(BROKERS)))))
        self._kill_leaders("spread", topic)

    def _kill_leaders(self, row: str, topic: str) -> None:
        next_kill = time.monotonic() + FIRST_KILL_S
        for _ in self._bed.rounds(5):
            victim = self._cluster.brokers[self._cluster.partitions(topic)[0]["leaderId"]]
            victim.check_no_metadata_errors()
            self._bed.settle()
            time.sleep(max(0.0, next_kill - time.monotonic()))
            self._java.execute("start_producer", addresses=self._addresses, topic=topic)
            victim.process.kill()
            self._bed.record(row, self._java.execute("finish_producer"))
            next_kill = time.monotonic() + SESSION_TIMEOUT_S
            victim.start()
            victim.wait_until_serving()
            self._cluster.wait_until_in_sync(topic)
            if row == "spread":
                self._cluster.ask_controller(messages.elect_leaders(PREFERRED_ELECTION, None))

    def configs(self) -> None:
        options = self._bed.options
        topics = list(itertools.islice(self._new_topics, options.in_flight))
        self._cluster.admin(messages.create_topics(*(messages.topic(name, 1, len(BROKERS)) for name in topics)))
        self._java.execute("open_config_clients", addresses=self._bed.addresses, topics=topics)
        self._java.execute("change_configs", seconds=options.warm_up)
        for _ in self._bed.rounds(3):
            self._bed.settle()
            with self._bed.noting_elections("the config changes"):
                self._bed.record("configs", self._java.execute("change_configs", seconds=options.seconds))
        self._java.execute("close_config_clients")

    def topic(self) -> None:
        self._warm_up(min(WARM_UP_TOPICS, self._bed.options.topics))
        with self._bed.noting_elections("the creation of single topics"):
            samples = [self._java.execute("create_and_look", topic=name)
                       for name in itertools.islice(self._new_topics, self._bed.options.topics)]
        self._bed.record("topic", *(sample["ms"] for sample in samples))
        self._bed.record("topic.missed", 1000 * sum(sample["missed"] for sample in samples) / len(samples))

    def failover(self) -> None:
        for _ in self._bed.rounds(5):
            self._warm_up(len(BROKERS))
            leader = self._cluster.leader()
            process = self._bed.controllers.nodes[leader]
            with self._bed.timed("failover"):
                process.popen.kill()
                self._create_topic()
            process.wait()
            self._bed.controllers.start(leader)

    def hang(self) -> None:
        """Has one round by default, because it lasts for a broker's fixed timeout of 30 s."""
        for _ in self._bed.rounds(1):
            self._warm_up(len(BROKERS))
            leader = self._cluster.leader()
            process = self._bed.controllers.nodes[leader]
            with ThreadPoolExecutor() as pool, self._bed.timed("hang"):
                process.freeze()
                election = pool.submit(self._time_election, leader)
                self._create_topic()
            self._bed.record("hang.election", election.result())
            process.popen.send_signal(signal.SIGCONT)

    def _time_election(self, hung: int) -> float:
        start = time.monotonic()
        others = [address for node, address in self._bed.controllers.kafka_addresses.items() if node != hung]
        for address in itertools.cycle(others):
            if not messages.error_codes(self._cluster.driver.wire(address, *messages.describe_quorum())):
                break
            assert milliseconds_since(start) < 120_000, "no other controller became active"
            time.sleep(0.01)
        return milliseconds_since(start)


# Brokers restart while they have few logs. Controllers are killed last, because a restart loses the JVM's warm-up.
MEASUREMENTS = {"producer": StockBrokers.producer, "spread": StockBrokers.spread, "topic": StockBrokers.topic,
                "configs": StockBrokers.configs, "failover": StockBrokers.failover, "hang": StockBrokers.hang}
ROWS = tuple(MEASUREMENTS)


def measure(bed: Testbed) -> None:
    brokers = StockBrokers(bed)
    for row, measurement in MEASUREMENTS.items():
        if row in bed.options.rows:
            measurement(brokers)
    for broker in bed.cluster.running_brokers():
        broker.check_no_metadata_errors()
