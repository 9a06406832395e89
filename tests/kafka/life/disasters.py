"""Disasters, each with the remedy that the manual or the product's own messages give."""
import re
import shutil
import time
from random import Random

from harness import wait_for

from .brokers import Broker
from .routine import trim_log
from .world import TIMEOUT_S, World


def start_empty(world: World, random: Random) -> None:
    """Replaces all disks. A dynamic quorum is formatted in either of Kafka's ways."""
    world.wipe(*world.voters)
    if world.files and not world.is_static and random.random() < 0.5:
        world.files.format(world.voters[0], "--standalone")
    elif world.files:
        for node in world.voters:
            world.files.format(node)
    world.start(*world.voters)


def resume(world: World) -> None:
    """Finishes a restore, or the recovery from a survivor."""
    world.check_brokers()
    for broker in world.brokers.values():
        broker.stop()
    wait_for(lambda: bool(world.quorum.try_ctl("cluster", "resume", "--brokers-stopped").returncode == 0),
             "the cluster to resume", TIMEOUT_S, 0.5)
    for broker in world.brokers.values():
        broker.start()


def check_guards(world: World, *newcomers: Broker) -> None:
    """The controllers run without the brokers' history."""
    expected = {broker.id for broker in world.brokers.values() if broker not in newcomers}

    def are_refused() -> bool:
        world.check_brokers(*newcomers)
        return expected <= world.refused_brokers()
    wait_for(are_refused, "the brokers to be refused", TIMEOUT_S, 0.2)
    if world.files:
        done = world.quorum.try_ctl("kafka", "hand-back", "--dry-run")
        assert done.returncode != 0 and "kafka recover" in done.stderr, f"a hand-back would delete topics: {done}"


def recover(world: World, random: Random, *newcomers: Broker) -> None:
    """Starts with the copy of any one broker, and does what the command says."""
    # Without a cluster, a newcomer has no log to copy.
    copies = {random.choice([one.id for one in world.brokers.values() if world.files or one not in newcomers])}
    flags: set[str] = set()
    for _ in range(5):
        done = world.quorum.try_ctl("kafka", "recover", "--yes", *flags,
                                    *(world.brokers[node].copy_metadata(world.new_path()) for node in sorted(copies)))
        if done.returncode == 0:
            break
        advice = " ".join(done.stdout.split())
        copies |= set(map(int, re.findall(r"new copy of broker (\d+)", advice)))
        flags |= set(map("=".join, re.findall(r"(?:topics, add|Add) (--history-of|--exclude) (\d+)", advice)))
    assert done.returncode == 0, f"the advice of `kafka recover` does not lead to a recovery: {done}"
    for broker in newcomers:
        broker.stop()
        broker.start()


def lose_all_disks(world: World, random: Random) -> None:
    start_empty(world, random)
    if world.files and random.random() < 0.5:
        check_guards(world)
    recover(world, random)


def lose_all_disks_and_add_broker(world: World, random: Random) -> None:
    if len(world.brokers) >= 4:
        return
    start_empty(world, random)
    newcomer = world.add_broker()
    if world.files:
        wait_for(lambda: " active " in world.quorum.try_ctl("broker", "list").stdout, "the new broker", TIMEOUT_S, 0.2)
    recover(world, random, newcomer)


def lose_majority(world: World, random: Random) -> None:
    if len(world.voters) == 1:
        return
    survivor = world.quorum.leader()
    lost = [node for node in world.voters if node != survivor]
    world.quorum.kill_all()
    world.wipe(*lost)
    starts_early = random.random() < 0.5
    if starts_early:
        world.start(*world.voters)
        world.quorum.nodes[survivor].stop()
    directory = world.quorum.data_dir(survivor) / ("kvorum" if world.files and random.random() < 0.5 else "")
    world.quorum.kvorumd("verify", f"--data-dir={directory}")
    world.quorum.kvorumd("recover", "apply", "--yes-lose-data", f"--data-dir={directory}")
    world.start(survivor, *(() if starts_early else lost))
    for node in lost:
        world.quorum.ctl("quorum", "add-voter", "--node-id", str(node), "--at", world.quorum.addresses[node])
    resume(world)


def start_from_old_copies(world: World, random: Random) -> None:
    quorum = world.quorum
    old = {node: world.new_path() for node in world.voters}
    copied_epoch = quorum.ctl("quorum", "describe")["header"]["leader_epoch"]
    quorum.kill_all()
    copied_at = time.time()
    for node, copy in old.items():
        shutil.copytree(quorum.data_dir(node), copy)
    world.start(*world.voters)
    world.write()
    trim_log(world, random)
    view = quorum.ctl("quorum", "describe")
    end, lost_epochs = int(view["high_watermark"]), int(view["header"]["leader_epoch"] - copied_epoch)
    quorum.kill_all()
    # Raft rule E12 covers one lost epoch for each second of the copies' age.
    wait_for(lambda: time.time() - copied_at >= lost_epochs, "the copies to age", TIMEOUT_S)
    right = {node: quorum.data_dir(node).rename(world.new_path()) for node in world.voters}
    for node, copy in old.items():
        copy.rename(quorum.data_dir(node))
    world.start(*world.voters)
    quorum.ctl("topic", "create", "only-in-the-copies", "--partitions", "40", "--replication-factor", "1")
    trim_log(world, random, beyond=end + 2)
    world.restart(*world.voters)
    check_guards(world)
    if random.random() < 0.5:
        return lose_all_disks(world, random)
    world.wipe(*world.voters)
    for node, directory in right.items():
        directory.rename(quorum.data_dir(node))
    world.start(*world.voters)


def restore_backup(world: World, random: Random) -> None:
    backup, topics = random.choice(world.backups)
    start_empty(world, random)
    world.quorum.ctl("cluster", "init", "--from-backup", backup)
    assert {topic["name"] for topic in world.quorum.ctl("topic", "list")["topics"]} == topics, "it returned too early"
    resume(world)
    world.topics = set(topics)


ACTIONS = (lose_all_disks, lose_all_disks_and_add_broker, lose_majority, start_from_old_copies, restore_backup)
