"""An operator's routine actions, by the manual. An action that does not apply to the cluster does nothing."""
from random import Random

from controllers import FIRST_ID
from harness import wait_for

from .brokers import MIN_INSYNC_REPLICAS
from .wire import END, array, pack, text
from .world import TIMEOUT_S, World


def restart(world: World, random: Random) -> None:
    world.restart(*random.sample(world.voters, random.randint(1, len(world.voters))))


def kill(world: World, random: Random) -> None:
    nodes = random.sample(world.voters, random.randint(1, len(world.voters)))
    for node in nodes:
        world.quorum.nodes[node].kill()
    world.start(*nodes)


def promote(world: World, node: int) -> None:
    """Makes a controller that was started on a new directory a voter."""
    if not world.files:
        world.quorum.ctl("quorum", "replace-disk", str(node), "--at", world.quorum.addresses[node], "--yes")
    elif not world.is_static and world.origin.quorum != "auto-join":
        world.add_controller(node)


def new_disk(world: World, random: Random) -> None:
    if len(world.voters) < 3:
        return
    node = random.choice(world.voters)
    is_manual = world.files and not world.is_static and world.origin.quorum != "auto-join"
    old_id = world.directory_id(node) if is_manual else b""
    world.wipe(node)
    world.start(node)
    if is_manual:
        world.remove_controller(node, old_id)
    promote(world, node)


def new_address(world: World, random: Random) -> None:
    """With Kafka's files, all controllers can move at once."""
    if world.origin.has_stock_brokers:  # their files would need the new addresses
        return
    nodes = world.voters if world.files and random.random() < 0.5 else [random.choice(world.voters)]
    for node in nodes:
        world.quorum.nodes[node].stop()
        world.quorum.kafka_addresses[node] = world.box.free_address()
    world.start(*nodes)
    if world.is_static:
        world.restart(*(node for node in world.voters if node not in nodes))


def add_voter(world: World, random: Random) -> None:
    if len(world.voters) >= 5 or world.origin.has_stock_brokers and world.is_static:
        return
    others = world.voters
    node = random.choice([node for node in range(FIRST_ID, FIRST_ID + 7) if node not in others])
    world.start(node)
    if world.is_static:
        world.restart(*others)
    promote(world, node)


def remove_voter(world: World, random: Random) -> None:
    if len(world.voters) == 1 or world.origin.has_stock_brokers:
        return
    node = random.choice(world.voters)
    if world.files and not world.is_static:
        world.remove_controller(node, world.directory_id(node))
    else:
        world.quorum.ctl("quorum", "remove-voter", str(node), "--yes")
    world.wipe(node)
    world.quorum.discard(node)
    if world.is_static:
        world.restart(*world.voters)


def upgrade(world: World, levels: dict[str, int]) -> None:
    updates = (text(f"{name}.version") + pack("hb", level, 1) + END for name, level in levels.items())
    world.ask(57, 2, pack("i", 5000) + array(*updates) + pack("?", False) + END)


def upgrade_features(world: World, _: Random) -> None:
    upgrade(world, {"metadata": 27, "eligible.leader.replicas": 1})


def make_dynamic(world: World, _: Random) -> None:
    if world.files and world.is_static:
        upgrade(world, {"kraft": 1})
        world.files.is_static = False
        world.restart(*world.voters)


def trim_log(world: World, _: Random, beyond: int = 0) -> None:
    """Makes the leader's log start after its current end, and after the offset `beyond`."""
    end: int = max(beyond, world.quorum.high_watermark())

    def is_trimmed() -> bool:
        world.quorum.ctl_text("snapshot", "create")
        return int(world.quorum.ctl("quorum", "describe")["log_start_offset"]) > end
    wait_for(is_trimmed, "the log to be trimmed", TIMEOUT_S, 0.4)


def delete_topic(world: World, random: Random) -> None:
    name = random.choice(sorted(world.topics))
    world.topics.remove(name)
    world.quorum.ctl("topic", "delete", name)


def balance(world: World, _: Random) -> None:
    """Model brokers copy no records, so only the plan is made."""
    if "config set --broker-default" in world.quorum.try_ctl("balance", "run", "--dry-run").stderr:
        world.quorum.ctl("config", "set", "--broker-default", f"min.insync.replicas={MIN_INSYNC_REPLICAS}")
    world.quorum.ctl_text("balance", "run", "--dry-run")


def hand_back_and_switch(world: World, random: Random) -> None:
    if not world.files:
        return
    world.quorum.ctl_text("kafka", "hand-back", "--yes")
    world.quorum.kill_all()
    world.start_kraft()
    world.write()
    world.check_brokers()
    world.restart(*random.sample(world.voters, len(world.voters)))


ACTIONS = (restart, kill, new_disk, new_address, add_voter, remove_voter, upgrade_features, make_dynamic, trim_log,
           delete_topic, balance, hand_back_and_switch)
