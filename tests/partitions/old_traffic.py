"""Runs nodes, writers, watches and locks of all four client libraries of an earlier release through an upgrade."""
import contextlib
import itertools
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Callable, Iterator, Sequence

from fleet import Fleet, Member
from harness import Quorum, run, say, try_run, wait_for
from large_values import EXPIRY, Readers, check_reads_of_kvorumctl, write_values
from old_release import OldPython, OldRelease, SharedMember

SHARDS = 12
LEASE_S = 20  # also the timeout of a driver's writes, and the time to live of its lock
TRAITS = "ephemeral concurrent prepares"


def write_until(is_over: threading.Event, node: Member, old: OldPython) -> int:
    """Writes increasing numbers under the node's lock, which its watch must report once each. Returns their count."""
    key, count = f"entry-{node.id}", 0
    while not is_over.wait(0.1):
        count += 1
        node.ask("put", key, count)
        node.owned(count=SHARDS)  # records the evidence for Fleet.violations
    wait_for(lambda: node.process.find(f"^saw {count}$"), node.process)
    assert node.process.find(r"^saw (\d+)$") == [str(each) for each in range(count + 1)], node.process
    assert old.get(key) == str(count)
    rival = try_run(*old.ctl_command("lock", f"{key}-lock", "--try", "--", "true"))
    assert rival.returncode == 4, rival  # the lock is still held
    return count


@contextlib.contextmanager
def entry_traffic(nodes: Sequence[Member], old: OldPython) -> Iterator[None]:
    for node in nodes:
        node.ask("lock", f"entry-{node.id}")
        node.ask("put", f"entry-{node.id}", 0)
        node.process.expect("^saw 0$")
    is_over = threading.Event()
    with ThreadPoolExecutor(len(nodes)) as pool:
        writers = [pool.submit(write_until, is_over, node, old) for node in nodes]
        try:
            yield
        finally:
            is_over.set()
    say(f"the nodes made {[writer.result() for writer in writers]} writes")


@contextlib.contextmanager
def lock_traffic(old: OldPython) -> Iterator[None]:
    contenders = [old.spawn(old.contender) for _ in range(2)]
    for contender in contenders:
        contender.expect("^held")
    yield
    run(*old.ctl_command("entry", "put", "done"))
    for contender in contenders:
        assert contender.wait() == 0, contender
    turns = sorted(tuple(map(int, turn)) for each in contenders for turn in each.find(r"^held (\d+) (\d+) (\d+) (\d+)"))
    assert [count for count, *_ in turns] == list(range(1, int(old.get("count")) + 1))
    for (_, token, _, end), (count, next_token, start, _) in itertools.pairwise(turns):
        assert token < next_token and end < start, f"the lock had two holders at count {count}"
    say(f"the lock was held {len(turns)} times")


def await_owners(fleet: Fleet, nodes: Sequence[Member]) -> None:
    """Waits until these nodes serve all shards, and their routers agree on the owner of a key."""
    def is_served() -> bool:
        owners = {shard: node.address for node in nodes for shard in node.owned(count=SHARDS)}
        routes = [node.ask("route", "key") for node in nodes]
        return len(owners) == SHARDS and all(route[1:] == [owners[int(route[0])]] for route in routes)

    wait_for(is_served, fleet, interval=0.2)


def mix_with_new_nodes(fleet: Fleet) -> Member:
    """Adds two current nodes, and turns on standbys and levelling by load. Returns the one that had all load."""
    def has_standbys() -> bool:
        owners = [each["owner"] for each in fleet.quorum.ctl("topic", "get", "shards")["partitions"]]
        return all(each.get("is_standby_prepared") for each in owners)

    def has_shed_load() -> bool:
        for shard in (shards := busy.owned(count=SHARDS)):
            busy.ask("load", shard, 1000)
        return len(hot.keys() & shards.keys()) == 1

    busy, idle = (fleet.add(language, LEASE_S, relayed=False, traits=TRAITS) for language in ("python", "cpp"))
    fleet.await_shares(*fleet.members, count=SHARDS)
    hot = busy.owned(count=SHARDS)
    fleet.quorum.ctl("config", "set", "--topic=shards", "standby=true", "levelling.by.load=true",
                     "levelling.moves.per.hour=3600")  # by default, the first move would wait for five minutes
    wait_for(has_standbys, fleet, interval=1)
    say("each shard has a standby")
    wait_for(has_shed_load, fleet, timeout=240, interval=0.5)
    say("a shard has moved because of its load")
    return busy


def upgrade_under_old_clients(quorum: Quorum, old: OldRelease, upgrade: Callable[[], None]) -> None:
    fleet = Fleet(quorum)
    nodes: list[Member] = [SharedMember(quorum, node, command, LEASE_S, quorum.endpoints, False, TRAITS)
                           for node, command in enumerate(old.drivers.values(), start=1)]
    fleet.members += nodes
    fleet.create_shards(SHARDS)
    fleet.await_shares(*nodes, count=SHARDS)
    await_owners(fleet, nodes)
    readers = Readers(quorum, old, broker_id=51)
    with entry_traffic(nodes, old), lock_traffic(old):
        grants = [node.owned(count=SHARDS) for node in nodes]
        upgrade()
        assert [node.owned(count=SHARDS) for node in nodes] == grants, f"a shard has a new owner or token: {fleet}"
        write_values(quorum)
        readers.check(EXPIRY)
        Readers(quorum, old, broker_id=52).check([])
        check_reads_of_kvorumctl(old)
        say("all libraries have received the largest values")
        busy = mix_with_new_nodes(fleet)
        await_owners(fleet, fleet.members)
    for language, node in zip(old.drivers, nodes):
        if language != "go":  # its library had no ReplicatedNode up to release 0.7
            assert not node.ask("errors") and node.replica_id in fleet.active_brokers(), fleet

    crashed = (nodes[0], busy)
    for node in crashed:
        node.kill()
    survivors = [node for node in fleet.members if node not in crashed]
    while survivors:  # the new node stops first, so that old nodes take over everything
        await_owners(fleet, survivors)
        survivors.pop().stop()
    assert not fleet.violations(), fleet.violations()
    say(f"no shard had two owners in {len(fleet.hand_overs())} moves")
