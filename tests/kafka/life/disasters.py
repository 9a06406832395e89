"""Disasters, each with the remedy that the manual or the product's own messages give."""
import json
import re
import shutil
import time
from pathlib import Path
from random import Random

from harness import wait_for

from .actions import action
from .brokers import Broker
from .routine import delete_topic, promote, raise_retention, stop_broker, trim_beyond, trim_log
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
    for broker in (world.brokers | world.stopped_brokers).values():
        broker.discard_log()
    world.insist("cluster", "resume", "--brokers-stopped")
    for broker in world.brokers.values():
        broker.start()
    world.start_brokers()


def check_guards(world: World, *newcomers: Broker) -> None:
    """The controllers run without the brokers' history."""
    expected = {broker.id for broker in world.brokers.values() if broker not in newcomers}

    def are_refused() -> bool:
        world.check_brokers(*newcomers)
        return expected <= world.refused_brokers()
    wait_for(are_refused, "the brokers to be refused", TIMEOUT_S, 0.2)
    assert world.brokers[min(expected)].take_producer_ids() is None, "a refused broker got producer ids"
    if world.files:
        done = world.quorum.try_ctl("kafka", "hand-back", "--dry-run")
        assert done.returncode != 0 and "kafka recover" in done.stderr, f"a hand-back would delete topics: {done}"
        done = world.ctl_at(world.voters, "--timeout=1s", "kafka", "hand-back", "--dry-run", "--allow-empty-cluster",
                            *(f"--stopped-brokers={one}" for one in world.brokers | world.stopped_brokers))
        assert done.returncode != 0, "the hand-back took running brokers for stopped"


def recover(world: World, random: Random, *newcomers: Broker) -> set[str]:
    """Copies one running broker and the stopped ones, and does what the command says. Returns the added flags."""
    brokers = world.brokers | world.stopped_brokers
    followers = [one.id for one in world.brokers.values() if one not in newcomers]
    # Without a cluster, a newcomer has no log to copy.
    copies = {random.choice((sorted(world.brokers) if world.files else followers) or [1]), *world.stopped_brokers}
    flags: set[str] = set()
    for _ in range(5):
        done = world.quorum.try_ctl(
            "kafka", "recover", "--yes", *flags, *(f"--dead={node}" for node in world.stopped_brokers),
            *(brokers[node].copy_metadata(world.new_path()) for node in sorted(copies)))
        advice = " ".join(done.stdout.split())
        if done.returncode == 0:
            break
        copies |= set(map(int, re.findall(r"new copy of broker (\d+)", advice)))
        flags |= set(map("=".join, re.findall(r"(?:topics, add|Add) (--history-of|--exclude) (\d+)", advice)))
        if "--history-of ID" in advice:  # the operator knows which brokers have been running all the time
            copies.add(followers[0])
            flags.add(f"--history-of={followers[0]}")
    assert done.returncode == 0, f"the advice of `kafka recover` does not lead to a recovery: {done}"
    restart_without_logs(*newcomers)
    for node in set(map(int, re.findall(r"and of broker (\d+)", advice))) & set(world.stopped_brokers):
        brokers[node].discard_log()  # its copy was left out
        world.start_brokers()
    return flags


def restart_without_logs(*brokers: Broker) -> None:
    for broker in brokers:
        broker.discard_log()
        broker.start()


@action()
def lose_all_disks(world: World, random: Random) -> None:
    start_empty(world, random)
    if world.files and random.random() < 0.5:
        check_guards(world)
    recover(world, random)


@action(lambda world: not world.stopped_brokers)
def lose_all_disks_while_a_broker_is_down(world: World, random: Random) -> None:
    """The outdated copy has a topic that the others lack, and an older retention."""
    keeps_segments = random.random() < 0.5
    stop_broker(world, random)
    known = set(world.topics)
    raise_retention(world, random)
    delete_topic(world, random)
    for broker in world.brokers.values():
        wait_for(lambda: broker.topics() != known, broker, TIMEOUT_S)
        broker.take_snapshot(keeps_segments)
    start_empty(world, random)
    flags = recover(world, random)
    assert not (keeps_segments and flags), f"the copies join, but the recovery needed {flags}"
    world.start_brokers()


@action(lambda world: not world.stopped_brokers)
def restore_site_from_snapshots(world: World, random: Random) -> None:
    """The brokers' volumes were captured one after the other, and none of them runs."""
    first, *others = random.sample(sorted(world.brokers), len(world.brokers))
    world.stop_broker(first)
    world.write()
    world.producer_ids.add(world.take_producer_ids(world.brokers[others[0]]))
    for node in others:
        world.stop_broker(node)
    start_empty(world, random)
    recover(world, random)
    world.start_brokers()


@action(lambda world: len(world.brokers) < 4)
def lose_all_disks_and_add_broker(world: World, random: Random) -> None:
    start_empty(world, random)
    newcomer = world.add_broker()
    if world.files:
        wait_for(lambda: " active " in world.quorum.try_ctl("broker", "list").stdout, "the new broker", TIMEOUT_S, 0.2)
    recover(world, random, newcomer)


@action(lambda world: len(world.voters) > 1)
def lose_majority(world: World, random: Random) -> None:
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


def start_from_old_copies(world: World, random: Random) -> tuple[dict[int, Path], list[Broker]]:
    """Returns the right directories, and the brokers that have joined the copies."""
    quorum = world.quorum
    old = {node: world.new_path() for node in world.voters}
    copied_epoch = quorum.ctl("quorum", "describe")["header"]["leader_epoch"]
    quorum.kill_all()
    copied_at = time.time()
    for node, copy in old.items():
        shutil.copytree(quorum.data_dir(node), copy)
    world.start(*world.voters)
    world.write()
    world.producer_ids.add(world.take_producer_ids(world.brokers[min(world.brokers)]))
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
    trim_beyond(world, max(end + 2, quorum.high_watermark()))
    world.restart(*world.voters)
    check_guards(world)
    newcomers = [world.add_broker()] if len(world.brokers) < 3 else []
    for broker in newcomers:
        wait_for(lambda: "only-in-the-copies" in broker.topics(), broker, TIMEOUT_S, 0.2)
        world.take_producer_ids(broker)
    return right, newcomers


@action()
def recover_from_old_copies(world: World, random: Random) -> None:
    _, newcomers = start_from_old_copies(world, random)
    start_empty(world, random)
    recover(world, random, *newcomers)


@action()
def put_right_disks_back(world: World, random: Random) -> None:
    """The operator handles one machine at a time."""
    quorum, (right, newcomers) = world.quorum, start_from_old_copies(world, random)
    for index, node in enumerate(random.sample(world.voters, len(world.voters))):
        quorum.nodes[node].stop()
        quorum.data_dir(node).rename(world.new_path())
        right[node].rename(quorum.data_dir(node))
        world.start(node)
        if 2 * (index + 1) < len(world.voters):  # the copies still have a majority
            quorum.nodes[node].expect("other_history", timeout=TIMEOUT_S)
            assert not quorum.is_ready(node)
    quorum.wait_until_ready()
    restart_without_logs(*newcomers)


def leads_alone(world: World, node: int) -> bool:
    answers = json.loads(world.ctl_at([node], "-o", "json", "status").stdout)["nodes"]
    view = answers[0]["quorum"]
    return bool(view and view["role"] == "leader" and len(view["voters"]) == 1)


@action(lambda world: len(world.voters) >= 3 and any(node in world.voters for node, _ in world.old_disks))
def return_old_disk(world: World, random: Random) -> None:
    """One machine is reverted to any earlier snapshot. The others must keep serving, also across their restarts."""
    quorum, disks = world.quorum, [disk for disk in world.old_disks if disk[0] in world.voters]
    node, copy = random.choice((disks[0], random.choice(disks)))
    intact = [other for other in world.voters if other != node]
    world.wipe(node)
    shutil.copytree(copy, quorum.data_dir(node))
    process = quorum.launch(node)
    wait_for(lambda: process.find("kvorumd (ready|waiting)") or not process.is_running(), process, TIMEOUT_S)
    world.restart(*random.sample(intact, len(intact)))

    def is_served() -> bool:
        assert all(quorum.nodes[other].is_running() for other in intact), "a controller with an intact disk has exited"
        # As the manual says, an old disk can take writes until the real leader has called it.
        return all(map(quorum.is_ready, intact)) and not leads_alone(world, node)
    wait_for(is_served, "the intact controllers to lead", TIMEOUT_S, 0.2)
    world.write()
    world.check_brokers()
    backup = world.new_path()
    if quorum.try_ctl("backup", "save", backup).returncode == 0:
        assert int(quorum.ctl("backup", "check", backup)["topics"]) == len(world.topics), "an outdated backup"
    world.wipe(node)
    world.start(node)
    if world.is_dynamic:
        rejoin(world, node)
    else:
        promote(world, node)


def found_twin(world: World, random: Random, is_used: bool) -> int:
    """One controller loses its disk in an outage, is formatted with --standalone, and starts first."""
    assert world.files
    node = random.choice(world.voters)
    world.quorum.kill_all()
    world.files.format(node, "--standalone")
    world.start(node)
    wait_for(lambda: bool(world.quorum.is_ready(node)), "the twin", TIMEOUT_S)
    assert not is_used or world.ctl_at([node], "entry", "put", "key", "value").returncode == 0
    others = [other for other in world.voters if other != node]
    world.start(*others)
    wait_for(lambda: all(map(world.quorum.is_ready, others)), "the real quorum", TIMEOUT_S)
    return node


def rejoin(world: World, node: int) -> None:
    world.quorum.nodes[node].expect("joining as an observer", timeout=TIMEOUT_S)
    if world.origin.quorum != "auto-join":
        world.follow_status("replace-disk")


@action(lambda world: world.is_dynamic and len(world.voters) >= 3)
def found_unused_twin(world: World, random: Random) -> None:
    rejoin(world, found_twin(world, random, is_used=False))


@action(lambda world: world.is_dynamic and len(world.voters) >= 3)
def found_used_twin(world: World, random: Random) -> None:
    node, backup = found_twin(world, random, is_used=True), world.new_path()
    world.quorum.nodes[node].expect("this sole voter stops leading", timeout=TIMEOUT_S)
    for command in (["status"], ["backup", "save", str(backup)]):
        done = world.quorum.try_ctl(*command)
        counts = set(map(int, re.findall(r"topics: (\d+)", done.stdout + done.stderr)))
        assert (done.returncode, counts) == (7, {0, len(world.topics)}) and not backup.exists(), done
    assert world.ctl_at([node], "backup", "save", "--stale", str(backup)).returncode == 0
    world.wipe(node)
    world.start(node)
    rejoin(world, node)


@action()
def restore_backup(world: World, random: Random) -> None:
    backup, topics, retention = random.choice(world.backups)
    start_empty(world, random)
    world.quorum.ctl("cluster", "init", "--from-backup", backup)
    assert {topic["name"] for topic in world.quorum.ctl("topic", "list")["topics"]} == topics, "it returned too early"
    resume(world)
    world.topics, world.retention = set(topics), retention
