#!/usr/bin/env python3
"""Destroys all controllers under traffic, and recovers them from a running broker's metadata directory."""
import os
import shutil
import signal
from pathlib import Path

import clusters
import messages
from controllers import CLUSTER_ID, USES_OWN_SETTINGS, kvorum_quorum
from harness import say, wait_for
from placeholder_broker import PlaceholderBroker
from security import MECHANISMS
from traffic import COPY, SOURCE, Traffic

LOG = "__cluster_metadata-0"
OPEN_AUTHORIZER = [("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
                   ("super.users", "User:ANONYMOUS")]


def describe(cluster):
    cluster.sync()
    facts = cluster.driver.execute("describe", address=cluster.servers())
    return {fact for fact in facts if SOURCE not in fact and COPY not in fact and "__" not in fact}


def replace_controllers(cluster, bin_dir):
    old = cluster.controllers
    for process in old.nodes.values():
        process.kill()
    cluster.controllers = new = kvorum_quorum(cluster.box, len(old.nodes), bin_dir)
    new.kafka_addresses.update(old.kafka_addresses)
    for node in new.addresses:
        shutil.rmtree(new.data_dir(node), ignore_errors=True)
        if not USES_OWN_SETTINGS:
            new.format(node)
        new.start(node)
    return new


def check_refusals(cluster, outdated, copies):
    def refusal(*words, code=1):
        result = cluster.controllers.try_ctl("kafka", "recover", *words)
        assert result.returncode == code, result
        return result.stdout + result.stderr
    damaged, foreign = cluster.copy_metadata(1, "damaged"), cluster.copy_metadata(1, "foreign")
    with open(max(damaged.glob(f"{LOG}/*.log")), "r+b") as segment:
        segment.seek(30)
        segment.write(b"damage")
    (foreign / "meta.properties").write_text((foreign / "meta.properties").read_text().replace(CLUSTER_ID, "other"))
    assert "Copy the directory again" in refusal("--yes", damaged)
    wrong_cluster = "the copy belongs to other" if USES_OWN_SETTINGS else "not for other"
    assert wrong_cluster in refusal("--yes", "--dead=4", foreign, code=1 if USES_OWN_SETTINGS else 4)
    assert "Broker 2 is ahead" in refusal("--yes", "--dead=4", outdated)
    assert "--yes" in refusal("--dead=4", *copies)
    silent = cluster.controllers.try_shell(
        f"kvorumctl {' '.join(cluster.controllers.admin_flags())} kafka recover --yes {copies[0]}")
    assert silent.returncode == 1 and "add --dead 4" in silent.stdout, silent


def crash_and_lose_records(box, broker):
    broker.stop(signal.SIGKILL)
    segment = max(broker.log_dir.glob(f"{SOURCE}-0/*.log"))
    assert segment.stat().st_size > 0
    os.truncate(segment, segment.stat().st_size // 2)
    name = f"broker-{broker.id}"  # Broker.start would ask the controllers for the properties
    broker.process = box.start_kafka(name, broker.version, box.folder / f"{name}.properties")


def main():
    parser = clusters.argument_parser(__doc__)
    parser.add_argument("--from-kraft", action="store_true", help="lose a KRaft controller")
    parser.add_argument("--crash-leader", action="store_true", help="also crash a leader, which loses records")
    parser.add_argument("--security", choices=MECHANISMS, default="")
    arguments = parser.parse_args()
    source, size = ("kraft", 1) if arguments.from_kraft else (arguments.target, 3)
    with clusters.cluster(f"recovery-{size}{arguments.security}", source, size, security=arguments.security) as cluster:
        cluster.add_brokers(1, 2, 3, settings=() if arguments.security else OPEN_AUTHORIZER)
        traffic = Traffic(cluster, records_per_second=20)
        flags = ["--dead=4"]
        if not arguments.from_kraft:
            cluster.controllers.ctl("policy", "set", "keep", "--protect")
            cluster.controllers.ctl("backup", "save", cluster.box.folder / "backup")
            flags.append(f"--backup={cluster.box.folder / 'backup'}")
        outdated = cluster.copy_metadata(1, "outdated")
        dead = PlaceholderBroker(cluster, 4)  # it never fetches, so the reassignment never ends
        cluster.admin(messages.create_topics(messages.topic("later", on=[[1, 2]], configs=[("retention.ms", "9")])))
        cluster.admin(messages.reassign(("later", 0, [1, 4])))
        cluster.admin(messages.alter_credentials(messages.credential("carol")))
        before, old_epoch = describe(cluster), cluster.partitions("later")[0]["leaderEpoch"]
        with dead.unfenced():
            cluster.sync()

        leader = cluster.brokers[cluster.partitions(SOURCE)[0]["leaderId"]]
        say("replacing the controllers")
        kvorum = replace_controllers(cluster, Path(arguments.target))
        if not arguments.security:
            wait_for(lambda: "kafka recover" in kvorum.try_ctl("status").stdout, "status to name the recovery")
        copies = [cluster.copy_metadata(node, f"copy-{node}") for node in cluster.brokers]
        check_refusals(cluster, outdated, copies)
        if arguments.crash_leader:
            crash_and_lose_records(cluster.box, leader)
        kvorum.ctl("kafka", "recover", "--dry-run", *flags, *copies)
        installed = "meta.properties" if USES_OWN_SETTINGS else "kvorum.old.1"
        assert not any((kvorum.data_dir(node) / installed).exists() for node in kvorum.nodes)
        say(kvorum.ctl_text("kafka", "recover", "--yes", *flags, outdated, *copies))
        kvorum.ctl("kafka", "recover", "--yes", *flags, outdated, *copies)  # repeating it changes nothing

        wait_for(lambda: kvorum.ctl("broker", "get", "4")["broker"]["fenced"], "the dead broker's fence", interval=1)
        leader.wait_until_serving()
        assert arguments.crash_leader or describe(cluster) == before, describe(cluster) ^ before
        assert cluster.partitions("later")[0]["leaderEpoch"] > old_epoch + 1000
        assert len(kvorum.ctl("policy", "list")["policies"]) == (0 if arguments.from_kraft else 1)
        say(f"traffic during the recovery: {cluster.driver.execute('traffic_progress')}")
        say("checking that leaders can change their ISRs")
        cluster.brokers[3].stop(signal.SIGKILL)
        cluster.brokers[3].start()
        cluster.brokers[3].wait_until_serving()
        cluster.wait_until_in_sync(SOURCE, COPY)
        traffic.wait_for_progress()
        traffic.finish()


if __name__ == "__main__":
    main()
