#!/usr/bin/env python3
"""Kills, pauses and restarts controllers and brokers, and reassigns partitions, while clients produce and copy.

No acknowledged record may be lost or duplicated. Set KAFKA_VERSIONS=4.0.2,4.4.0 for a mix of brokers.
"""
import random
import signal
import time
from typing import Any

import clusters
import messages
from clusters import Broker, Cluster
from harness import say, wait_for
from security import MECHANISMS
from traffic import COPY, PARTITIONS, SOURCE, Traffic


class Faults:
    """Each method injects one fault and then removes it. Its sleeps set how long the fault lasts."""

    def __init__(self, cluster: Cluster, seed: int) -> None:
        self._cluster, self.random = cluster, random.Random(seed)

    def _pause(self, process: Any) -> None:
        process.pause(self.random.uniform(1, 13))

    def _restart_controllers(self, nodes: list[int], how: signal.Signals) -> None:
        for node in nodes:
            self._cluster.controllers.nodes[node].popen.send_signal(how)
            self._cluster.controllers.nodes[node].wait()
        time.sleep(self.random.uniform(0, 4))
        for node in nodes:
            self._cluster.controllers.start(node)

    def _broker(self) -> Broker:
        return self.random.choice(self._cluster.running_brokers())

    def _restart_broker(self, how: signal.Signals, with_controller: bool = False) -> None:
        broker = self._broker()
        broker.stop(how)
        if with_controller:
            self.kill_active_controller()
        broker.start()
        broker.wait_until_serving()

    def kill_active_controller(self) -> None:
        self._restart_controllers([self._cluster.leader()], signal.SIGKILL)

    def kill_all_controllers(self) -> None:
        self._restart_controllers(list(self._cluster.controllers.nodes), signal.SIGKILL)

    def restart_a_controller(self) -> None:
        self._restart_controllers([self.random.choice(list(self._cluster.controllers.nodes))], signal.SIGTERM)

    def pause_active_controller(self) -> None:
        self._pause(self._cluster.controllers.nodes[self._cluster.leader()])

    def kill_a_broker(self) -> None:
        self._restart_broker(signal.SIGKILL)

    def kill_a_broker_and_the_active_controller(self) -> None:
        self._restart_broker(signal.SIGKILL, with_controller=True)

    def restart_a_broker(self) -> None:
        self._restart_broker(signal.SIGTERM)

    def pause_a_broker(self) -> None:
        self._pause(self._broker().process)

    def reassign_partitions(self) -> None:
        """Targets have two or three replicas, so that data moves although there are only three brokers."""
        self._cluster.admin(messages.reassign(*(
            (topic, index, self.random.sample(list(self._cluster.brokers), self.random.choice((2, 3))))
            for topic in (SOURCE, COPY) for index in range(PARTITIONS))))


def main() -> None:
    parser = clusters.argument_parser(__doc__)
    parser.add_argument("seconds", type=float, nargs="?", default=240, help="how long to inject faults (240)")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6), help="repeat the order of an earlier run")
    parser.add_argument("--security", choices=MECHANISMS, default="", help="use TLS, this mechanism and ACLs")
    arguments = parser.parse_args()
    say(f"seed {arguments.seed}")
    with clusters.cluster("fault", arguments.target, security=arguments.security) as cluster:
        cluster.add_brokers(1, 2, 3, static_voters=[3])
        traffic, faults = Traffic(cluster, records_per_second=200), Faults(cluster, arguments.seed)
        names = [name for name in vars(Faults) if not name.startswith("_")]
        pending: list[str] = []
        end = time.monotonic() + arguments.seconds
        while time.monotonic() < end:
            pending = pending or faults.random.sample(names, len(names))
            say(pending[-1].replace("_", " "))
            getattr(faults, pending.pop())()
            traffic.wait_for_progress()
        wait_for(lambda: not cluster.ask_controller(messages.list_reassignments(None))["topics"],
                 "the reassignments to finish", interval=0.5)
        cluster.wait_until_in_sync(SOURCE, COPY)
        traffic.finish()
        for node, process in cluster.controllers.nodes.items():
            assert process.popen.poll() is None, f"controller {node} exited"


if __name__ == "__main__":
    main()
