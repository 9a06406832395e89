#!/usr/bin/env python3
"""Runs stock brokers in network namespaces, and checks which failures cause an early fencing.

It needs root, and reports the time to each fence. The controllers share the test's own namespace.
"""
import ctypes
import signal
import sys
import time
from pathlib import Path

import clusters
from controllers import CLUSTER_ID, Kvorum
from harness import run, say, wait_for
from installation import NEWEST, kafka_bin, sandbox

CLONE_NEWNET = 0x40000000
NETWORK = "10.77.0"


class Machine:
    """A network namespace with one broker."""

    def __init__(self, kvorum, node):
        box, self.id, self._link = kvorum.box, node, f"broker{node}"
        holder = box.spawn("unshare", "--net", "sh", "-c", "echo ready; exec cat")
        holder.expect("ready")
        self._enter = ["nsenter", f"--net=/proc/{holder.popen.pid}/ns/net"]
        run("ip", *f"link add name {self._link} up master switch type veth".split(),
            "peer", "name", "eth0", "netns", str(holder.popen.pid))
        for command in (f"address add {NETWORK}.{node}/24 dev eth0", "link set eth0 up", "link set lo up"):
            run(*self._enter, "ip", *command.split())
        logs = box.folder / self._link
        logs.mkdir()
        (logs / "meta.properties").write_text(f"version=1\ncluster.id={CLUSTER_ID}\nnode.id={node}\n")
        properties = box.write_properties(self._link, {
            "node.id": node, "listeners": f"PLAINTEXT://{NETWORK}.{node}:9092", "log.dirs": logs,
            "log.cleaner.dedupe.buffer.size": 4 << 20}, kvorum.broker_config(False))
        self.process = box.start_kafka(self._link, NEWEST, properties, ["KAFKA_LOG_LEVEL=INFO", *self._enter])

    def connect(self, is_connected):
        """A machine that is off the bridge drops packets without an error."""
        run("ip", "link", "set", self._link, *(["master", "switch"] if is_connected else ["nomaster"]))

    def kill_and_vanish(self):
        """The address must be gone before the controller probes it, while the connections still close."""
        run("ip", "rule", "add", "to", f"{NETWORK}.{self.id}", "ipproto", "tcp", "dport", "9092", "unreachable")
        self.process.popen.kill()


def wait_until_fenced(kvorum, expected):
    start = time.monotonic()
    wait_for(lambda: [one["broker_id"] for one in kvorum.ctl("broker", "list")["brokers"] if one["fenced"]] == expected,
             f"exactly the brokers {expected} to be fenced", timeout=60)
    return time.monotonic() - start


def pause(process, seconds):
    process.popen.send_signal(signal.SIGSTOP)
    time.sleep(seconds)
    process.popen.send_signal(signal.SIGCONT)


def interrupt(machines, seconds):
    for is_connected in (False, True):
        for machine in machines:
            machine.connect(is_connected)
        time.sleep(3 if is_connected else seconds)


def lose_packets(hook, seconds):
    """Drops a fifth of the packets that the controllers receive from the brokers, or send to them."""
    match = "iifname" if hook == "input" else "oifname"
    run("nft", "-f", "-", input=f"""table inet loss {{ chain random {{
        type filter hook {hook} priority 0; {match} "switch" numgen random mod 5 == 0 counter drop; }}; }}""")
    time.sleep(seconds)
    assert "packets 0 " not in run("nft", "list", "table", "inet", "loss")
    run("nft", "delete", "table", "inet", "loss")


def check(kvorum, machines):
    for name, fault in (("a pause of the active controller", lambda: pause(kvorum.nodes[kvorum.leader()], 3)),
                        ("a broker's pause", lambda: pause(machines[0].process, 7)),
                        ("a short network break", lambda: interrupt(machines[1:2], 0.5)),
                        ("packet loss from the brokers", lambda: lose_packets("input", 20)),
                        ("packet loss to the brokers", lambda: lose_packets("output", 20)),
                        ("the controllers' isolation", lambda: interrupt(machines, 3))):
        fault()
        time.sleep(3)  # a mistaken fence would come within this time
        assert not any(node.find("fenced broker . early") for node in kvorum.nodes.values()), name
        say(f"no broker was fenced by {name}")
    for lost in (machines[:1], machines[1:3]):
        for machine in lost:
            machine.connect(False)
        say(f"{len(lost)} silent machines: fenced after {wait_until_fenced(kvorum, [one.id for one in lost]):.2f} s")
        for machine in lost:
            machine.connect(True)
        wait_until_fenced(kvorum, [])
    machines[-1].kill_and_vanish()
    say(f"killed, and the address vanished: fenced after {wait_until_fenced(kvorum, [machines[-1].id]):.2f} s")


def main():
    bin_dir = Path(clusters.argument_parser(__doc__).parse_args().target)
    kafka_bin()  # downloads need the real network
    if ctypes.CDLL(None).unshare(CLONE_NEWNET) != 0:
        print("skipped: creating a network namespace needs root")
        sys.exit(77)
    for command in ("link set lo up", "link add name switch address 02:00:00:00:00:01 up type bridge",
                    f"address add {NETWORK}.100/24 dev switch"):
        run("ip", *command.split())
    with sandbox("lost-machine") as box:
        # No session expires, so every fence is an early one.
        kvorum = Kvorum(box, 3, bin_dir, ["--broker-session-timeout-ms=300000"])
        kvorum.kafka_addresses.update({node: f"{NETWORK}.100:{node}" for node in kvorum.addresses})
        kvorum.bootstrap(NEWEST[:3], 2)
        machines = [Machine(kvorum, node) for node in range(1, 7)]
        for machine in machines:
            machine.process.expect("Kafka Server started", timeout=300)
        check(kvorum, machines)


if __name__ == "__main__":
    main()
