#!/usr/bin/env python3
"""Checks early fencing and the visibility of created topics with three stock brokers.

direct:  creates topics, and pauses and kills a broker under traffic.
proxied: sends all traffic through proxies, whose failures must not be taken for the death of the brokers.
"""
import base64
import signal
import time
from pathlib import Path

import clusters
import messages
from clusters import Broker, Cluster
from controllers import FIRST_ID, Kvorum
from harness import Relay, say, wait_for
from installation import sandbox
from security import MECHANISMS
from traffic import COPY, SOURCE, Traffic

EARLY, EXPIRED = "kvorum_kafka_early_fencings_total", "kvorum_broker_sessions_expired_total"
MAX_WAIT_SECONDS = 0.2


def count(cluster, metric):
    return sum(cluster.controllers.metrics(node).get(metric, 0) for node in cluster.controllers.nodes)


def fenced_brokers(cluster):
    return [one["broker_id"] for one in cluster.controllers.ctl("broker", "list")["brokers"] if one["fenced"]]


def wait_for_heartbeats(cluster):
    """Waits until every broker is unfenced and has reported since this call."""
    ctl = cluster.controllers.ctl
    committed = int(ctl("broker", "list")["header"]["committed"]["offset"])
    wait_for(lambda: all(not one["fenced"] and int(one["applied_offset"]) > committed
                         for one in ctl("broker", "list")["brokers"]),
             "a heartbeat from each broker", interval=0.3)


def timed_request(cluster, request):
    """Sends the request through broker 1. Returns its result for the topic, and whether the wait may have expired."""
    start = time.monotonic()
    answer = cluster.driver.wire(cluster.brokers[1].address, *request)
    is_slow = time.monotonic() - start >= MAX_WAIT_SECONDS
    assert not messages.error_codes(answer), answer
    return answer.get("topics", answer.get("results"))[0], is_slow


def created_means_visible(cluster, topics):
    """The wait is a best effort, so this requires only that the records are in each broker's metadata log."""
    def check(name, topic_id, partitions, is_slow):
        logs = [b"".join(file.read_bytes() for file in broker.log_dir.glob("__cluster_metadata-0/*.log"))
                for broker in cluster.brokers.values()]
        assert is_slow or all(log.count(base64.urlsafe_b64decode(topic_id + "==")) > partitions for log in logs), name

    def is_unknown(name, partitions):
        return any(len(cluster.driver.wire(broker.address, *messages.metadata(name))["topics"][0]["partitions"])
                   < partitions for broker in reversed(cluster.brokers.values()))
    unknown = 0
    for name in (f"visible-{number}" for number in range(topics)):
        created, is_slow = timed_request(cluster, messages.create_topics(messages.topic(name, 1, 1)))
        check(name, created["topicId"], 1, is_slow)
        unknown += is_unknown(name, 1)
        check(name, created["topicId"], 2, timed_request(cluster, messages.create_partitions((name, 2, None)))[1])
        unknown += is_unknown(name, 2)
    say(f"{unknown} of {2 * topics} creations were unknown to a broker right after the response")


def pause(cluster):
    paused = cluster.brokers[3].process
    paused.freeze()
    end = time.monotonic() + 5
    for request in (messages.create_topics(messages.topic("paused", on=[[1]])),
                    messages.create_partitions(("paused", 2, [[1]]))):
        assert timed_request(cluster, request)[1], f"{request[0]} did not wait for the paused broker"
    time.sleep(max(0.0, end - time.monotonic()))
    assert not fenced_brokers(cluster)
    paused.popen.send_signal(signal.SIGCONT)
    assert count(cluster, EARLY) == 0


def kill(cluster, traffic):
    broker = cluster.brokers[cluster.partitions(SOURCE)[0]["leaderId"]]
    broker.stop(signal.SIGKILL)
    wait_for(lambda: count(cluster, EARLY) == 1, "the early fencing", timeout=30)
    assert fenced_brokers(cluster) == [broker.id]
    cluster.controllers.nodes[cluster.leader()].expect(f"fenced broker {broker.id} early")
    broker.start()
    traffic.wait_for_progress()
    broker.wait_until_serving()
    cluster.wait_until_in_sync(SOURCE, COPY)


def direct(arguments):
    # No session expires during the test, and a broker that had to wait for that would give up its registration.
    with clusters.cluster("fencing-direct", arguments.target, security=arguments.security,
                          flags=["--broker-session-timeout-ms=300000"]) as cluster:
        cluster.add_brokers(1, 2, 3)
        created_means_visible(cluster, arguments.topics)
        traffic = Traffic(cluster, records_per_second=20)
        say("pausing a broker")
        pause(cluster)
        say("killing a broker")
        kill(cluster, traffic)
        traffic.finish()


def reset_connections(cluster, to_controller):
    for _ in range(3):
        assert to_controller.reset_connections() >= 6
        wait_for_heartbeats(cluster)


def cut_off(cluster, to_controller, to_brokers):
    """Stops the proxies as one process would, and restarts them once the controller considers a broker dead."""
    controller, verdict = cluster.controllers.nodes[FIRST_ID], r"broker \d early|appears to be dead"
    before = len(controller.find(verdict))
    for proxy in (to_controller, *to_brokers):
        proxy.stop_listening()
    to_controller.reset_connections(seconds_apart=0.003)
    controller.expect(verdict, before + 1)
    time.sleep(1)  # the length of the outage
    for proxy in (to_controller, *to_brokers):
        proxy.reset_connections()
        proxy.listen()
    wait_for_heartbeats(cluster)


def proxied(arguments):
    with sandbox("fencing-proxied") as box:
        advertised = box.free_address()
        flags = [f"--kafka-advertised={advertised}", "--broker-session-timeout-ms=20000"]
        kvorum = Kvorum(box, 1, Path(arguments.target), flags)
        cluster = Cluster(box, kvorum)
        to_controller = box.enter_context(Relay(kvorum.kafka_addresses[FIRST_ID], address=advertised))
        kvorum.bootstrap(clusters.RELEASE, 1)
        to_brokers = []
        for node in (1, 2, 3):
            broker = cluster.brokers[node] = Broker(cluster, node, static_voters=False)
            to_brokers.append(box.enter_context(Relay(broker.address, address=box.free_address())))
            broker.settings["advertised.listeners"] = f"PLAINTEXT://{to_brokers[-1].address}"
            broker.start()
        to_brokers[2].stop_listening()
        for broker in cluster.brokers.values():
            broker.wait_until_serving()
        wait_for(lambda: to_brokers[0].empty_connections and to_brokers[1].empty_connections, "the probes")

        say("resetting connections, while the controller cannot reach the port of broker 3")
        reset_connections(cluster, to_controller)
        assert count(cluster, EARLY) == count(cluster, EXPIRED) == 0
        assert not kvorum.nodes[FIRST_ID].find("appears to be dead")

        say("restarting the proxies")
        to_brokers[2].listen()
        wait_for(lambda: to_brokers[2].empty_connections, "a probe of broker 3")
        cut_off(cluster, to_controller, to_brokers)
        say(f"brokers fenced early: {count(cluster, EARLY):.0f}")
        assert count(cluster, EARLY) <= 1 and count(cluster, EXPIRED) == 0

        say("killing a broker while early fencing is off")
        flags.append("--kafka-early-fencing=false")
        kvorum.nodes[FIRST_ID].kill()
        kvorum.start(FIRST_ID)
        wait_for_heartbeats(cluster)
        to_brokers[0].stop_listening()
        cluster.brokers[1].stop(signal.SIGKILL)
        wait_for(lambda: fenced_brokers(cluster) == [1], "the session to expire", interval=1)
        assert (count(cluster, EARLY), count(cluster, EXPIRED)) == (0, 1)


def main():
    parser = clusters.argument_parser(__doc__)
    parser.add_argument("scenario", choices=("direct", "proxied"), nargs="?", default="direct")
    parser.add_argument("--topics", type=int, default=10, help="how many topics `direct` creates (10)")
    parser.add_argument("--security", choices=MECHANISMS, default="", help="secure the cluster of `direct`")
    arguments = parser.parse_args()
    {"direct": direct, "proxied": proxied}[arguments.scenario](arguments)


if __name__ == "__main__":
    main()
