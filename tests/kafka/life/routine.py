"""An operator's routine actions, by the manual. Machines can fail in the middle of them."""
import shutil
from random import Random

from controllers import FIRST_ID
from harness import wait_for

from .actions import action
from .brokers import LOG, MIN_INSYNC_REPLICAS
from .wire import END, array, pack, text
from .world import TIMEOUT_S, World


@action()
def restart(world: World, random: Random) -> None:
    world.restart(*random.sample(world.voters, random.randint(1, len(world.voters))))


@action()
def kill(world: World, random: Random) -> None:
    nodes = random.sample(world.voters, random.randint(1, len(world.voters)))
    for node in nodes:
        world.quorum.nodes[node].kill()
    world.start(*nodes)


def promote(world: World, node: int) -> None:
    """Makes a controller that was started on a new directory a voter."""
    if not world.files:
        world.insist("quorum", "replace-disk", str(node), "--at", world.quorum.addresses[node], "--yes")
    elif not world.is_static and world.origin.quorum != "auto-join":
        for _ in range(2):  # automation repeats its commands
            world.add_controller(node)


def unused_id(world: World, random: Random) -> int:
    return random.choice([node for node in range(FIRST_ID, FIRST_ID + 7) if node not in world.voters])


def may_change_addresses(world: World) -> bool:
    """The files of stock brokers would need the new ones."""
    return not world.origin.has_stock_brokers


@action(lambda world: len(world.voters) >= 3)
def new_disk(world: World, random: Random) -> None:
    node = random.choice(world.voters)
    is_manual = world.is_dynamic and world.origin.quorum != "auto-join"
    old_id = world.directory_id(node) if is_manual else b""
    world.wipe(node)
    world.start(node)
    if random.random() < 0.5:
        kill(world, random)
    if is_manual and random.random() < 0.5:
        return world.follow_status("replace-disk")
    for _ in range(2 * is_manual):
        world.remove_controller(node, old_id)
    promote(world, node)


@action(lambda world: world.files and len(world.voters) >= 3)
def interrupt_promotion(world: World, random: Random) -> None:
    """A voter loses Kvorum's data but keeps its directory id. It crashes once its predecessor is removed."""
    node = random.choice(world.voters)
    world.quorum.nodes[node].kill()
    shutil.rmtree(world.quorum.data_dir(node) / "kvorum")
    epoch = world.quorum.ctl("broker", "list")["header"]["leader_epoch"]
    logs = [(process.lines, len(process.lines)) for other, process in world.quorum.nodes.items() if other != node]
    world.start(node)
    wait_for(lambda: any("voters_changed" in line for lines, seen in logs for line in lines[seen:]),
             "the removal", TIMEOUT_S, 0.001)
    world.quorum.nodes[node].kill()
    hand_back, view = world.quorum.try_ctl("kafka", "hand-back", "--dry-run"), world.quorum.ctl("quorum", "describe")
    if len(view["voters"]) < len(world.voters) and view["header"]["leader_epoch"] == epoch:
        assert hand_back.returncode != 0, "KRaft would get too few voters"
    world.restart(*(other for other in world.voters if other != node))
    world.write()
    world.start(node)


@action(may_change_addresses)
def new_address(world: World, random: Random) -> None:
    """With Kafka's files, all controllers can move at once."""
    nodes = world.voters if world.files and random.random() < 0.5 else [random.choice(world.voters)]
    for node in nodes:
        world.quorum.nodes[node].stop()
        world.quorum.kafka_addresses[node] = world.box.free_address()
    world.start(*nodes)
    if world.is_static:
        world.restart(*(node for node in world.voters if node not in nodes))


@action(lambda world: len(world.voters) < 5 and (may_change_addresses(world) or not world.is_static))
def add_voter(world: World, random: Random) -> None:
    others, node = world.voters, unused_id(world, random)
    world.start(node)
    if world.is_static:
        world.restart(*others)
    promote(world, node)


@action(lambda world: len(world.voters) > 1 and may_change_addresses(world))
def remove_voter(world: World, random: Random) -> None:
    node = random.choice(world.voters)
    edits_files_first = world.is_static and len(world.voters) >= 3 and random.random() < 0.5
    if world.is_dynamic:
        world.remove_controller(node, world.directory_id(node))
    elif not edits_files_first:
        world.quorum.ctl("quorum", "remove-voter", str(node), "--yes")
    world.wipe(node)
    world.quorum.discard(node)
    if world.is_static:
        world.restart(*world.voters)


@action(lambda world: world.is_static and len(world.voters) >= 3 and may_change_addresses(world))
def replace_machine(world: World, random: Random) -> None:
    """As for KRaft, the operator only edits the files."""
    retired, node = random.choice(world.voters), unused_id(world, random)
    world.wipe(retired)
    world.quorum.discard(retired)
    world.start(node)
    world.restart(*(other for other in world.voters if other != node))


@action(lambda world: world.is_static and may_change_addresses(world))
def revert_edit(world: World, random: Random) -> None:
    """An edit of the files adds a machine, omits one, or both. It is abandoned at any step, and rolled back."""
    quorum, voters = world.quorum, world.voters
    old = random.choice(voters)
    is_dead = len(voters) >= 3 and random.random() < 0.7
    adds, omits = random.choice([(True, False), (True, is_dead), (len(voters) == 1, len(voters) > 1)])
    if is_dead:
        quorum.nodes[old].kill()
    added = [unused_id(world, random)] * adds
    others = [node for node in voters if node != old or not (is_dead or omits)]
    edited = random.sample(others, random.choice((len(others), random.randint(0, len(others)))))

    def roll(nodes: list[int]) -> None:
        for node in nodes:
            (world.restart if node in quorum.nodes else world.start)(node)
            world.write()
            world.await_idle_records(4)  # the leader has time to act on this step
    quorum.unlisted = {old} if omits else set()
    roll(added + edited)
    quorum.unlisted = set(added)
    roll(random.sample(edited, len(edited)))
    for node in added:
        world.wipe(node)
        quorum.discard(node)
    quorum.unlisted = set()
    world.write()
    if is_dead:
        world.start(old)


def upgrade(world: World, levels: dict[str, int]) -> None:
    updates = (text(f"{name}.version") + pack("hb", level, 1) + END for name, level in levels.items())
    world.ask(57, 2, pack("i", 5000) + array(*updates) + pack("?", False) + END)


@action()
def upgrade_features(world: World, _: Random) -> None:
    upgrade(world, {"metadata": 27, "eligible.leader.replicas": 1})


@action(lambda world: world.is_static)
def make_dynamic(world: World, random: Random) -> None:
    """Until the files are edited, controller.quorum.voters must not bring a removed controller back."""
    assert world.files
    upgrade(world, {"kraft": 1})
    levels = {one["name"]: one["finalized_level"] for one in world.quorum.ctl("feature", "list")["features"]}
    assert levels["kraft.version"] == 1, levels
    if len(world.voters) > 1:
        node = random.choice(world.voters)
        world.remove_controller(node, world.directory_id(node))
        world.write()
        world.await_idle_records(2)
        world.restart(node)
        world.quorum.wait_until_ready()
        world.await_idle_records(2)
        assert not world.quorum.get(node, "/voterz"), "a removed controller votes again"
        world.add_controller(node)
    world.files.is_static = False
    world.restart(*world.voters)


@action(lambda world: not world.stopped_brokers)
def stop_broker(world: World, random: Random) -> None:
    """It stays down during the next actions."""
    world.stop_broker(random.choice(sorted(world.brokers)))


@action()
def restart_brokers(world: World, random: Random) -> None:
    if not world.stopped_brokers:
        stop_broker(world, random)
    world.start_brokers()


@action()
def raise_retention(world: World, _: Random) -> None:
    world.retention = str(int(world.retention or 0) + 86_400_000)
    world.quorum.ctl("config", "set", "--broker-default", f"log.retention.ms={world.retention}")


@action()
def trim_log(world: World, _: Random) -> None:
    trim_beyond(world, world.quorum.high_watermark())


def trim_beyond(world: World, end: int) -> None:
    def is_trimmed() -> bool:
        world.quorum.ctl_text("snapshot", "create")
        return int(world.quorum.ctl("quorum", "describe")["log_start_offset"]) > end
    wait_for(is_trimmed, "the log to be trimmed", TIMEOUT_S, 0.4)


@action()
def delete_topic(world: World, random: Random) -> None:
    name = random.choice(sorted(world.topics))
    world.topics.remove(name)
    world.quorum.ctl("topic", "delete", name)


@action(lambda world: not world.stopped_brokers)
def balance(world: World, _: Random) -> None:
    """Model brokers copy no records, so only the plan is made."""
    if "config set --broker-default" in world.quorum.try_ctl("balance", "run", "--dry-run").stderr:
        world.quorum.ctl("config", "set", "--broker-default", f"min.insync.replicas={MIN_INSYNC_REPLICAS}")
    world.quorum.ctl_text("balance", "run", "--dry-run")


def release(world: World, node: int) -> None:
    """Returns a controller to KRaft, which must then follow the others."""
    assert world.files
    done = world.files.try_kafka("release", node)
    assert done.returncode == 0, done
    world.start_kraft(node)
    name, folder = world.write().encode(), world.quorum.data_dir(node) / LOG

    def has_caught_up() -> bool:
        assert all(process.is_running() for process in world.quorum.nodes.values()), "a KRaft controller has exited"
        return any(name in file.read_bytes() for file in folder.glob("*.log"))
    wait_for(has_caught_up, f"the released controller {node} to follow KRaft's leader", TIMEOUT_S, 0.2)


@action(lambda world: world.files, needs_kraft=True)
def hand_back_and_switch(world: World, random: Random) -> None:
    """One controller can miss the hand-back. Often it is the oldest, whose KRaft log may name no other voter."""
    missing = [random.choice((world.voters[0], random.choice(world.voters)))] * (
        len(world.voters) >= 3 and random.random() < 0.7)
    for node in missing:
        world.quorum.nodes[node].kill()
        world.write()
    world.quorum.ctl_text("kafka", "hand-back", "--yes", *(f"--stopped-brokers={one}" for one in world.stopped_brokers))
    world.quorum.kill_all()
    world.start_kraft(*(node for node in world.voters if node not in missing))
    world.write()
    for node in missing:
        release(world, node)
    world.check_brokers()
    world.switch(random.sample(world.voters, len(world.voters)), len(world.voters) >= 3 and random.random() < 0.5)
