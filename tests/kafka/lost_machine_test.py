#!/usr/bin/env python3
"""Runs stock brokers on separate machines, and checks which failures cause an early fencing. It needs root."""
import contextlib
import os
import time
from pathlib import Path

import clusters
from controllers import kvorum_quorum
from harness import say, wait_for
from machine_network import network
from traffic import Traffic

BROKERS = range(1, 7)


def wait_until_fenced(kvorum, expected):
    start = time.monotonic()
    wait_for(lambda: [one["broker_id"] for one in kvorum.ctl("broker", "list")["brokers"] if one["fenced"]] == expected,
             f"exactly the brokers {expected} to be fenced", timeout=60)
    return time.monotonic() - start


def interrupt(machines, seconds):
    for is_connected in (False, True):
        for machine in machines:
            machine.connect(is_connected)
        time.sleep(3 if is_connected else seconds)


def lose_packets(machines, hook, seconds):
    """Drops a fifth of the packets that the machines receive or send."""
    with contextlib.ExitStack() as stack:
        for machine in machines:
            stack.enter_context(machine.dropping(hook, "numgen random mod 5 == 0"))
        time.sleep(seconds)


def overload(box, seconds):
    """Runs eight busy processes for each core."""
    hogs = [box.spawn("sh", "-c", "while :; do :; done") for _ in range(8 * os.cpu_count())]
    time.sleep(seconds)
    for hog in hogs:
        hog.kill()


def check_no_fence(kvorum, name, fault):
    fault()
    time.sleep(3)  # a mistaken fence would come within this time
    assert not any(node.find("fenced broker . early") for node in kvorum.nodes.values()), name
    say(f"no broker was fenced by {name}")


def check(cluster):
    kvorum, box = cluster.controllers, cluster.box
    machines = [box.machine(f"broker-{node}") for node in BROKERS]
    for name, fault in (
            ("a pause of the active controller", lambda: kvorum.nodes[kvorum.leader()].pause(3)),
            ("its isolation", lambda: interrupt([box.machine(f"controller-{kvorum.leader()}")], 5)),
            ("a broker's pause", lambda: cluster.brokers[1].process.pause(7)),
            ("a short network break", lambda: interrupt(machines[1:2], 0.5)),
            ("packet loss from the brokers", lambda: lose_packets(machines, "output", 20)),
            ("packet loss to the brokers", lambda: lose_packets(machines, "input", 20)),
            ("the isolation of all controllers", lambda: interrupt(machines, 3))):
        check_no_fence(kvorum, name, fault)
    for lost in ([1], [2, 3]):
        for node in lost:
            machines[node - 1].connect(False)
        say(f"{len(lost)} silent machines: fenced after {wait_until_fenced(kvorum, lost):.2f} s")
        for node in lost:
            machines[node - 1].connect(True)
        wait_until_fenced(kvorum, [])
    machines[-1].kill_and_vanish()
    say(f"killed, and the address vanished: fenced after {wait_until_fenced(kvorum, [BROKERS[-1]]):.2f} s")


def main():
    parser = clusters.argument_parser(__doc__)
    parser.add_argument("--overload", type=int, metavar="SECONDS", help="only run traffic on an overloaded machine")
    arguments = parser.parse_args()
    with network("lost-machine") as box:
        # No session expires, so every fence is an early one.
        kvorum = kvorum_quorum(box, 3, Path(arguments.target), ["--broker-session-timeout-ms=300000"])
        cluster = clusters.Cluster(box, kvorum)
        kvorum.bootstrap(clusters.RELEASE, 2)
        cluster.add_brokers(*BROKERS)
        if arguments.overload:
            traffic = Traffic(cluster, records_per_second=20)
            check_no_fence(kvorum, "overload", lambda: overload(box, arguments.overload))
            traffic.finish()
        else:
            check(cluster)


if __name__ == "__main__":
    main()
