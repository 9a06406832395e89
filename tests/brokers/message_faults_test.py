#!/usr/bin/env python3
"""Kills and pauses message brokers and controllers under load.

No acknowledged or consumed message may be lost, no deposed leader may move a consumer's offset, and all replicas
must be in sync again after each fault. COMMAND is a broker with the interface of docs/development/example-broker.md.
The seed fixes the faults and their lengths, but not the timing of the processes.
"""
import argparse
import contextlib
import random
import signal
import sys
import time
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "client/python"))

from harness import Process, Quorum, say, wait_for  # noqa: E402
from message_brokers import MessageBroker, MessageCluster  # noqa: E402
from message_history import History, OffsetAudit  # noqa: E402

import kvorum  # noqa: E402

PARTITIONS, SESSION_S, LATE_REQUESTS = 3, 4, 8
FLAGS = [f"--broker-session-timeout-ms={SESSION_S * 1000}", "--leader-balance-interval-ms=1000"]
FAULTS = ("kill", "restart", "depose", "strand", "isolate", "kill-all", "kill-controller", "pause-controller")


class FaultRun:
    def __init__(self, cluster: MessageCluster, history: History, seed: int, pool: ThreadPoolExecutor) -> None:
        self.cluster, self.quorum, self.history, self.pool = cluster, cluster.quorum, history, pool
        self.random = random.Random(seed)
        self.repairs = contextlib.ExitStack()
        self.clients: list[Future[object]] = []

    def pause(self, process: Process) -> None:
        process.freeze()
        self.repairs.callback(process.popen.send_signal, signal.SIGCONT)

    def kill(self, broker: MessageBroker) -> None:
        broker.process.kill()
        self.repairs.callback(broker.start)

    def depose(self, leader: MessageBroker, partition: int) -> None:
        """Queues requests at a paused leader, which it handles after its successor has acknowledged messages."""
        self.pause(leader.process)
        for _ in range(LATE_REQUESTS):
            self.clients += [self.pool.submit(self.history.produce, leader, partition),
                             self.pool.submit(self.history.commit, leader, partition, 0)]
        wait_for(lambda: self.cluster.leader(partition) is not leader, self.cluster, interval=0.25)
        self.await_acknowledgement(partition)

    def strand(self, leader: MessageBroker, partition: int, min_isr: int) -> None:
        """Pauses the followers until the ISR has at most `min_isr` members, and kills the leader a second later."""
        for broker in self.cluster.brokers.values():
            if broker is not leader:
                self.pause(broker.process)
        wait_for(lambda: len(self.cluster.partitions()[partition]["isr"]) <= min_isr, self.cluster, interval=0.25)
        time.sleep(1)
        self.kill(leader)

    def inject(self, fault: str, partition: int) -> None:
        leader = self.cluster.leader(partition)
        say(f"{fault}, while broker {leader.id} leads partition {partition}")
        match fault:
            case "kill":
                self.kill(leader)
            case "restart":
                assert leader.process.stop() == 0, leader.process
                self.repairs.callback(leader.start)
            case "depose":
                self.depose(leader, partition)
            case "strand" | "isolate":
                self.strand(leader, partition, min_isr=3 if fault == "strand" else 1)
            case "kill-all":
                for broker in self.cluster.brokers.values():
                    self.kill(broker)
            case "kill-controller":
                self.quorum.nodes[controller := self.quorum.leader()].kill()
                self.repairs.callback(self.quorum.start, controller)
                self.kill(leader)
            case "pause-controller":
                self.pause(self.quorum.nodes[self.quorum.leader()])
                self.pause(leader.process)

    def await_acknowledgement(self, partition: int) -> None:
        before = len(self.history.acknowledged[partition])
        wait_for(lambda: len(self.history.acknowledged[partition]) > before, self.cluster)

    def step(self, fault: str) -> None:
        with self.repairs:
            self.inject(fault, self.random.randrange(PARTITIONS))
            time.sleep(1.5 * SESSION_S * self.random.random() ** 2)
        for partition in range(PARTITIONS):
            self.await_acknowledgement(partition)
        self.cluster.await_full_isrs()
        for broker in self.cluster.brokers.values():
            assert broker.process.is_running(), f"broker {broker.id} has exited:\n{broker.process}"

    def run(self, faults: list[str], seconds: float) -> int:
        """Runs whole rounds, each with every fault once, and returns their number."""
        self.clients += [self.pool.submit(client, broker, partition) for broker in self.cluster.brokers.values()
                         for partition in range(PARTITIONS)
                         for client in (self.history.run_producer, self.history.run_consumer)]
        rounds, end = 0, time.monotonic() + seconds
        try:
            while not rounds or time.monotonic() < end:
                for fault in self.random.sample(faults, len(faults)):
                    self.step(fault)
                rounds += 1
        finally:
            self.history.is_over.set()
        for client in self.clients:
            client.result()
        return rounds


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bin_dir", type=Path)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--seconds", type=float, default=0, help="begin new rounds of faults for this long")
    parser.add_argument("--fault", action="append", choices=FAULTS, help="inject only this fault; repeatable")
    parser.add_argument("--rate", type=float, default=30, help="limit each partition's messages per second")
    parser.add_argument("--logs", type=Path, help="replace this directory with the logs of all processes")
    parser.add_argument("command", nargs="+", metavar="COMMAND", help="put it after --")
    return parser.parse_args()


def main() -> None:
    args = parse_arguments()
    history, audit = History(PARTITIONS, 1 / args.rate), OffsetAudit()
    with (ThreadPoolExecutor(64) as pool, Quorum(args.bin_dir, flags=FLAGS) as quorum,
          kvorum.Client(quorum.endpoints) as client, kvorum.Subscription(client) as updates):
        if args.logs:
            quorum.callback(quorum.save_logs, args.logs)
        auditing = pool.submit(audit.run, updates)
        wait_for(audit.has_started.is_set, "the first snapshot")
        cluster = MessageCluster(quorum, args.command, PARTITIONS)
        rounds = FaultRun(cluster, history, args.seed, pool).run(args.fault or list(FAULTS), args.seconds)
        quorum.ctl("entry", "put", "end", "")
        auditing.result(timeout=120)
        violations = audit.violations + [found for broker in cluster.brokers.values()
                                         for found in history.violations(broker, cluster.read_from(broker))]
    say(f"{rounds} rounds, {audit.election_count} elections, {sum(map(len, history.acknowledged))} acknowledged "
        f"messages and {audit.write_count} stored offsets")
    assert not violations, "\n".join(violations)
    assert audit.write_count and all(history.consumed), "nothing was consumed, or no offset was stored"


if __name__ == "__main__":
    main()
