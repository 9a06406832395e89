#!/usr/bin/env python3
"""Kills, pauses and cuts off nodes of all languages, and controllers, while their partitions move.

No shard may have two owners, tokens must rise, no acknowledged increment may be lost, and all must work in the end.
As a control, the same check must find two owners on the topic of counters, which has no claims.
The seed fixes the faults and their lengths, but not the timing of the processes.
"""
import argparse
import contextlib
import random
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from fleet import Fleet, built_languages
from harness import Quorum, Relay, say, wait_for
from replicated_counter import ReplicatedCounters

LEASE_S, SHARDS, COUNTERS = 2, 12, 3
FLAGS = ["--broker-session-timeout-ms=4000", "--leader-balance-interval-ms=1000"]
CALLBACKS = ("prepare", "gained", "lost")
NODE_FAULTS = ("kill", "pause", "cut", "restart", "lag", "unregister")
CONTROLLER_FAULTS = ("kill-controller", "pause-controller", "cut-controller")


class RelayedQuorum(Quorum):
    """While a controller's link is clear, its followers cannot reach it, but nodes still can."""

    def __init__(self, bin_dir):
        super().__init__(bin_dir, flags=FLAGS)
        self.links, self._relays = {}, {}
        for node, address in self.listeners["controller"].items():
            self.links[node] = threading.Event()
            self.links[node].set()
            self._relays[node] = self.enter_context(Relay(address, self.links[node]))

    def node_flags(self, node):
        return [*super().node_flags(node), f"--controller-advertised={self._relays[node].address}"]


class FaultRun:
    def __init__(self, quorum, seed):
        self.quorum, self.seed, self.random = quorum, seed, random.Random(seed)
        self.fleet, self.counters = Fleet(quorum), ReplicatedCounters(COUNTERS)
        self.is_over = threading.Event()
        traits = ["prepares", *self.random.sample(["", "concurrent", "concurrent prepares"], 3)]
        for language in built_languages(quorum.bin_dir):
            self.fleet.add(language, LEASE_S, traits=traits.pop())
        self.fleet.create_shards(SHARDS)
        self.fleet.create_counters(COUNTERS, "--min-insync-replicas=2")
        self.fleet.await_shares(*self.fleet.members, count=SHARDS)

    def exercise(self, node):
        draws = random.Random(f"{self.seed} {node.id}")
        while not self.is_over.wait(0.02):
            with contextlib.suppress(ConnectionError):
                # Most callbacks are short, and a few exceed the lease.
                node.ask("delay", draws.choice(CALLBACKS), int(1500 * LEASE_S * draws.random() ** 12))
                node.owned(count=SHARDS)
                self.counters.increment_on(node)

    def inject(self, fault, node, repairs):
        if fault in ("kill", "pause", "restart", "lag"):
            self.counters.unreachable.add(node.replica_id)
            repairs.callback(self.counters.unreachable.clear)
        if fault in ("kill", "restart"):
            (node.kill if fault == "kill" else node.stop)()
            repairs.callback(node.start)
        elif fault in ("pause", "pause-controller"):
            process = node.process if fault == "pause" else self.quorum.nodes[self.quorum.leader()]
            process.freeze()
            repairs.callback(process.popen.send_signal, signal.SIGCONT)
        elif fault in ("cut", "cut-controller"):
            link = node.link if fault == "cut" else self.quorum.links[self.quorum.leader()]
            link.clear()
            repairs.callback(link.set)
        elif fault == "unregister":
            self.quorum.try_ctl("broker", "unregister", node.broker_id(), "--yes")
        elif fault == "kill-controller":
            leader = self.quorum.leader()
            self.quorum.nodes[leader].kill()
            repairs.callback(self.quorum.start, leader)

    def step(self, node, faults, drained):
        say(f"{' and '.join(faults)} with node {node.id}, while node {drained.id} is drained")
        brokers = drained.broker_id(), str(drained.replica_id)
        with contextlib.ExitStack() as repairs:
            self.inject(faults[0], node, repairs)
            for broker in brokers:
                self.quorum.try_ctl("broker", "drain", broker)
                repairs.callback(self.quorum.try_ctl, "broker", "undrain", broker)
            for fault in faults[1:]:
                self.inject(fault, node, repairs)
            time.sleep(self.random.uniform(0.1, 2) * LEASE_S)
        time.sleep(self.random.uniform(0, LEASE_S))

    def run_round(self):
        """Gives each node every fault once, and adds each controller fault to two of the steps."""
        steps = [(node, [fault]) for node in self.fleet.members for fault in NODE_FAULTS]
        self.random.shuffle(steps)
        for (_, faults), fault in zip(self.random.sample(steps, len(steps)), CONTROLLER_FAULTS * 2):
            faults.append(fault)
        for node, faults in steps:
            self.step(node, faults, drained=self.random.choice([node, *self.fleet.members]))

    def provoke_overlap(self):
        """Drains a cut-off node, unless the random faults have already given a counter two owners."""
        for node in self.fleet.members * 5:
            if not self.fleet.violations("counters"):
                self.step(node, ["cut"], drained=node)

    def run(self, rounds):
        with ThreadPoolExecutor() as pool:
            clients = [pool.submit(self.exercise, node) for node in self.fleet.members]
            try:
                for _ in range(rounds):
                    self.run_round()
                self.provoke_overlap()
                for writes in self.counters.acknowledged:
                    before = len(writes)
                    wait_for(lambda: len(writes) > before, self.fleet)
            finally:
                self.is_over.set()
        for client in clients:
            client.result()
        for node in self.fleet.members:
            for callback in CALLBACKS:
                node.ask("delay", callback, 0)
        self.fleet.await_shares(*self.fleet.members, count=SHARDS)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bin_dir", type=Path)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=1)
    args = parser.parse_args()
    with RelayedQuorum(args.bin_dir) as quorum:
        run = FaultRun(quorum, args.seed)
        run.run(args.rounds)
        say(f"{len(run.fleet.hand_overs())} hand-overs, {sum(map(len, run.counters.acknowledged))} increments, and "
            f"{len(run.fleet.violations('counters'))} overlaps on the topic without claims")
        assert run.fleet.violations("counters"), "the control found no overlap, so the check might miss one"
        # Only a grant that was seen as owned can show an overlap.
        checked = {old.partition for old, new in run.fleet.hand_overs() if old.last_owned and old.node != new.node}
        assert checked == set(range(SHARDS)), f"only the shards {checked} moved to another node while in use"
        assert not run.fleet.violations(), run.fleet.violations()
        assert not run.counters.lost_increments(), run.counters.lost_increments()


if __name__ == "__main__":
    main()
