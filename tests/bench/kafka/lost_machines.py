"""Measures the rows in which machines are lost. Three of the six stock brokers share a machine with a controller."""
import time

import messages
from controllers import FIRST_ID, Kvorum
from harness import wait_for
from machine_network import Network
from stock_brokers import FIRST_KILL_S
from testbed import Testbed, milliseconds_since

ROWS = ("vanish", "silent", "two", "machine")
BROKERS = range(1, 7)
GUESTS = {f"broker-{node}": f"controller-{FIRST_ID + node - 1}" for node in (1, 2, 3)}
# The optional group that `kvorumctl kafka broker-config` prints, and the producers' setting from the manual.
CONNECT_TIMEOUTS = {"socket.connection.setup.timeout.ms": "1000", "socket.connection.setup.timeout.max.ms": "3000"}
BROKER_TIMEOUTS = (("controller.socket.timeout.ms", "3000"), ("replica.socket.timeout.ms", "3000"),
                   ("replica.fetch.backoff.ms", "100"), *CONNECT_TIMEOUTS.items())
PRODUCER_TIMEOUTS = {"request.timeout.ms": "2000", **CONNECT_TIMEOUTS}


class LostMachines:
    def __init__(self, bed: Testbed, box: Network, is_tuned: bool) -> None:
        self._bed, self._box, self._cluster, self._is_tuned = bed, box, bed.cluster, is_tuned
        if isinstance(bed.controllers, Kvorum):
            printed = bed.controllers.broker_config(False)
            assert all(f"#{key}={value}\n" in printed for key, value in BROKER_TIMEOUTS), printed
        self._cluster.add_brokers(*BROKERS, settings=[*(BROKER_TIMEOUTS if is_tuned else ()),
                                                      *bed.options.broker_property])

    def _is_fenced(self, lost: list[int], witness: int) -> bool:
        answer = self._cluster.driver.wire(self._cluster.brokers[witness].address, *messages.describe_cluster())
        return not any(broker["brokerId"] in lost for broker in answer["brokers"])

    def lose(self, row: str, topic: str) -> None:
        """The first lost broker leads the producer's partition, and its other replicas survive."""
        active = self._cluster.leader()
        lost = {"vanish": [4], "silent": [5], "two": [5, 6], "machine": [active - FIRST_ID + 1]}[row]
        others = [node for node in BROKERS if node not in lost][:2]
        self._cluster.admin(messages.create_topics(messages.topic(topic, on=[[lost[0], *others]])))
        self._bed.settle()
        time.sleep(FIRST_KILL_S)
        self._bed.java.execute("start_producer", topic=topic, client=PRODUCER_TIMEOUTS if self._is_tuned else {},
                               addresses=[broker.address for broker in self._cluster.running_brokers()])
        machines = [self._box.machine(f"broker-{node}") for node in lost]
        start = time.monotonic()
        for machine in machines:
            if row == "vanish":
                machine.kill_and_vanish()
            else:
                machine.connect(False)
        wait_for(lambda: self._is_fenced(lost, others[0]), "the fence", timeout=180, interval=0.02)
        name = f"{row}.{'tuned' if self._is_tuned else 'default'}"
        self._bed.record(name, milliseconds_since(start))
        self._bed.record(f"{name}.producer", self._bed.java.execute("finish_producer"))
        for node, machine in zip(lost, machines):
            if row == "vanish":
                machine.replace()
                self._cluster.brokers[node].start()
            else:
                machine.connect(True)
        wait_for(lambda: not any(self._is_fenced([node], others[0]) for node in lost), "the return", timeout=240)
        self._cluster.wait_until_in_sync(topic)


def measure(bed: Testbed, box: Network, is_tuned: bool) -> None:
    machines = LostMachines(bed, box, is_tuned)
    for row in (row for row in ROWS if row in bed.options.rows):
        for number in bed.rounds(1):
            machines.lose(row, f"{row}-{number}")
