#!/usr/bin/env python3
"""Balances, restarts and heals stock brokers under traffic. The controllers read sizes with TLS and SCRAM."""
import signal
import time

import clusters
import messages
from harness import run, say, wait_for
from installation import kafka_bin
from traffic import COPY, SOURCE, Traffic

WAIT = ("--wait", "finished", "--timeout", "240s")
OWN_THROTTLE = "leader.replication.throttled.replicas=9:1"


def write_client_config(cluster, password=""):
    properties = cluster.box.security.client("admin", password=password)
    path = cluster.box.folder / "sizes.properties"
    path.with_suffix(".new").write_text("".join(f"{key}={value}\n" for key, value in properties.items()))
    path.with_suffix(".new").rename(path)
    return path


def ctl(cluster, *words):
    """Runs a command that must succeed. It can have its own --timeout."""
    kvorum = cluster.controllers
    return run(kvorum.bin_dir / "kvorumctl", "--endpoints", kvorum.endpoints, *kvorum.admin_flags(), *words)


def status(cluster):
    return cluster.controllers.ctl("balance", "status")["status"]


def replicas(cluster, topic):
    return [sorted(partition["replicaNodes"]) for partition in cluster.partitions(topic)]


def check_no_throttles(cluster):
    kvorum = cluster.controllers
    configs = "".join(kvorum.ctl_text("config", "get", *resource) for resource in (
        ["--broker-default"], ["--topic", SOURCE], ["--topic", COPY], ["--topic", "bulk"]))
    assert configs.count("throttled") == 1 and '"9:1"' in configs, configs


def fill(cluster, megabytes):
    cluster.admin(messages.create_topics(messages.topic("bulk", on=[[1, 2], [2, 1]])))
    cluster.controllers.ctl("config", "set", "--topic", "bulk", OWN_THROTTLE)
    cluster.sync()
    produce(cluster, megabytes)


def produce(cluster, megabytes):
    run(kafka_bin() / "kafka-producer-perf-test", "--topic", "bulk", "--num-records", str(megabytes * 10),
        "--record-size", "100000", "--throughput", "-1", "--producer.config", write_client_config(cluster),
        "--producer-props", f"bootstrap.servers={cluster.servers()}")


def check_wrong_password_blocks_moves(cluster):
    write_client_config(cluster, password="wrong-password")
    wait_for(lambda: str(status(cluster)["notes"]).count("authentication failed") == 3, "the problem in the status")
    ctl(cluster, "topic", "set-replicas", "bulk", "3")
    blocked = status(cluster)
    assert blocked["state"] == "STATE_BLOCKED" and "wrong-password" not in str(blocked), blocked
    kvorum = cluster.controllers
    wait_for(lambda: kvorum.metrics(kvorum.leader())['kvorum_balance_state{state="blocked"}'] == 1, "the metric")
    assert replicas(cluster, "bulk") == [[1, 2], [1, 2]]
    ctl(cluster, "balance", "cancel", *WAIT)
    write_client_config(cluster)
    wait_for(lambda: not status(cluster)["notes"], "the sizes")


def is_judged_by_offsets(balance):
    """Each of the two partitions has about 10 MB, and the first fetch ignores the throttle."""
    return 0 < int(balance["remaining_bytes"]) < 19_900_000 and "offsets" not in str(balance["notes"])


def check_factor(cluster):
    """A throttled move survives a failover, is cancelled, and then completes at a higher rate."""
    kvorum = cluster.controllers
    assert "go from 2 to 3 replicas" in ctl(cluster, "topic", "set-replicas", "bulk", "3", "--dry-run")
    start_slow_moves(cluster)
    wait_for(lambda: is_judged_by_offsets(status(cluster)), "the offsets of a running copy")
    leader = kvorum.leader()
    kvorum.nodes[leader].kill()
    kvorum.start(leader)
    assert len(status(cluster)["running"]) == 2
    ctl(cluster, "balance", "cancel", *WAIT)
    assert replicas(cluster, "bulk") == [[1, 2], [1, 2]]
    check_no_throttles(cluster)

    ctl(cluster, "balance", "set", "--rate", "50MB/s")
    ctl(cluster, "topic", "set-replicas", "bulk", "3", *WAIT)
    assert replicas(cluster, "bulk") == [[1, 2, 3], [1, 2, 3]]
    ctl(cluster, "topic", "set-replicas", "bulk", "2", *WAIT)
    assert [len(brokers) for brokers in replicas(cluster, "bulk")] == [2, 2]
    assert "balance: go from 3 to 2 replicas" in kvorum.ctl_text("history", "topic", "bulk")


def check_rate(cluster, megabytes):
    rate = 4
    ctl(cluster, "balance", "set", "--rate", f"{rate}MB/s")
    begin = time.monotonic()
    ctl(cluster, "topic", "set-replicas", "bulk", "3", *WAIT)
    measured = megabytes / (time.monotonic() - begin)
    say(f"copied {measured:.2f} MB/s with a throttle of {rate} MB/s")
    assert 0.75 * rate <= measured <= 1.25 * rate


def check_brokers(cluster):
    kvorum = cluster.controllers
    refused = kvorum.try_ctl("broker", "remove", "1")
    assert refused.returncode == 4 and "only 2 brokers" in refused.stderr, refused
    assert kvorum.try_ctl("broker", "can-stop", "1", "2").returncode == 1
    assert ctl(cluster, "broker", "can-stop", "--plan", "--accept-outage").split() == ["1", "2", "3"]
    cluster.add_brokers(4)
    ctl(cluster, "balance", "run", *WAIT)
    assert kvorum.ctl("broker", "get", "4")["broker"]["replica_count"] > 0
    kvorum.ctl_text("policy", "set", "production", "--topics", "*", "--min-replicas", "3", "--max-partitions", "200",
                    "--config", "min.insync.replicas>=2", "--config", "retention.ms<=30d", "--protect")
    ctl(cluster, "broker", "remove", "1", *WAIT)
    assert kvorum.ctl("broker", "get", "1")["broker"]["replica_count"] == 0
    ctl(cluster, "balance", "cancel")  # broker 1 may get replicas again

    ctl(cluster, "topic", "set-replicas", "bulk", "3", *WAIT)
    cluster.brokers[4].stop(signal.SIGKILL)
    wait_for(lambda: kvorum.try_ctl("broker", "can-stop", "2").returncode == 4, "can-stop to say wait")
    assert kvorum.try_ctl("broker", "drain", "2", "--if-safe").returncode == 4
    ctl(cluster, "balance", "set", "--heal-after", "1s")
    wait_for(lambda: kvorum.ctl("broker", "get", "4")["broker"]["replica_count"] == 0, "healing", timeout=240)
    ctl(cluster, "balance", "status", *WAIT)
    assert replicas(cluster, SOURCE) == [[1, 2, 3]] * 3
    check_no_throttles(cluster)


def start_slow_moves(cluster):
    ctl(cluster, "balance", "set", "--rate", "10kB/s")
    ctl(cluster, "topic", "set-replicas", "bulk", "3")
    wait_for(lambda: len(cluster.controllers.ctl("partition", "reassignments")["reassignments"]) == 2, "the moves")


def check_disruptions(cluster):
    """During slow moves, the destination dies, another moving topic is deleted, and the rate changes."""
    start_slow_moves(cluster)
    cluster.brokers[3].stop(signal.SIGKILL)
    wait_for(lambda: "waits for broker 3" in str(status(cluster)["problems"]), "the moves to wait")
    assert replicas(cluster, "bulk") == [[1, 2, 3], [1, 2, 3]]
    cluster.brokers[3].start()
    wait_for(lambda: status(cluster)["state"] == "STATE_RUNNING", "the moves to continue", timeout=240)
    cluster.admin(messages.delete_topics("bulk"))
    ctl(cluster, "balance", "status", *WAIT)
    assert "throttled" not in cluster.controllers.ctl_text("config", "get", "--broker-default")
    fill(cluster, 60)
    start_slow_moves(cluster)
    ctl(cluster, "balance", "set", "--rate", "50MB/s")
    ctl(cluster, "balance", "status", *WAIT)
    assert replicas(cluster, "bulk") == [[1, 2, 3], [1, 2, 3]]
    check_no_throttles(cluster)


def check_rolling_restart(cluster):
    """Restarts each broker as soon as can-stop allows it. Broker 1 returns as a slow follower."""
    kvorum = cluster.controllers
    cluster.wait_until_in_sync(SOURCE, COPY, "bulk")
    for node in map(int, ctl(cluster, "broker", "can-stop", "--plan").split()):
        wait_for(lambda: kvorum.try_ctl("broker", "drain", str(node), "--if-safe").returncode == 0,
                 f"permission to stop broker {node}", timeout=240, interval=0.1)
        cluster.brokers[node].stop()
        assert all(len(one["partition"]["isr"]) >= 2 for one in kvorum.ctl("partition", "list")["partitions"])
        if node == 1:
            produce(cluster, 30)
            cluster.brokers[1].settings.update({"replica.fetch.response.max.bytes": 1, "replica.fetch.max.bytes": 1,
                                                "replica.fetch.min.bytes": 1 << 30, "replica.fetch.wait.max.ms": 100})
        cluster.brokers[node].start()
        cluster.brokers[node].wait_until_serving()
        ctl(cluster, "broker", "undrain", str(node))
        if node == 1:
            assert kvorum.try_ctl("broker", "can-stop", "2").returncode == 4, "broker 1 was not slow"


def main():
    parser = clusters.argument_parser(__doc__)
    parser.add_argument("--rate", action="store_true", help="only measure the copy rate, which needs an idle machine")
    parser.add_argument("--disrupt", action="store_true", help="only disrupt moves, and then restart all brokers")
    args = parser.parse_args()
    # The controllers run in the sandbox's folder.
    with clusters.cluster("balance", args.target, flags=["--kafka-client-config=sizes.properties"],
                          security="SCRAM-SHA-512") as cluster:
        cluster.add_brokers(1, 2, 3)
        megabytes = 200 if args.rate else 60 if args.disrupt else 20
        fill(cluster, megabytes)
        cluster.controllers.ctl("balance", "set", "--disk-limit", "90")
        if args.rate:
            check_rate(cluster, megabytes)
            return
        traffic = Traffic(cluster, records_per_second=20)
        for check in ((check_disruptions, check_rolling_restart) if args.disrupt else
                      (check_wrong_password_blocks_moves, check_factor, check_brokers)):
            check(cluster)
            say(f"{check.__name__} passed")
        traffic.finish(allows_failures=False)


if __name__ == "__main__":
    main()
