"""Leader elections and reassignments."""
from typing import Iterator, Sequence

from harness import wait_for
from messages import (PREFERRED, UNCLEAN, Json, create_partitions, create_topics, delete_topics, elect_leaders,
                      list_reassignments, reassign, topic, unregister_broker)
from placeholder_broker import PlaceholderBroker
from scenarios.steps import Scenario, Session, Step, call, given, given_topic, see_topic

PLACEMENT = see_topic(placement=True)
# Broker 1 leads partition 0 although broker 2 is preferred. Partition 1 has its preferred leader.
UNBALANCED = [given_topic([1, 2], [1, 2]), given(reassign(("$", 0, [2, 1])))]
# The move of partition 0 cannot finish, because broker 3 is fenced.
MOVING = [given_topic([1, 2], [1, 2]), given(reassign(("$", 0, [1, 3])))]


def own_topics(field: str, key: str, request: tuple[str, Json]) -> Step:
    """Sends a request about all partitions, and drops the topics of other scenarios from the answer."""
    def step(session: Session) -> None:
        answer = session.call(request)
        session.record({**answer, field: [item for item in answer.get(field, ()) if item[key] == session.name]})
    return step


def see_moves(session: Session) -> None:
    session.record(session.ask_controller(list_reassignments([("$", [0, 1])])))


def wait_for_move(session: Session) -> None:
    wait_for(lambda: not session.ask_controller(list_reassignments([("$", [0])])).get("topics"), "the move")


def leaderless(session: Session) -> None:
    only_replica = PlaceholderBroker(session.cluster, 4)
    with only_replica.unfenced():
        session.prepare(create_topics(topic("$", on=[[4]])))
    only_replica.fence()
    PLACEMENT(session)
    for kind in (PREFERRED, UNCLEAN):
        call(elect_leaders(kind, [("$", [0])]))(session)
    # The new replica cannot catch up without a leader, so only an unclean election can choose it.
    for step in (call(reassign(("$", 0, [4, 1]))), see_moves, call(elect_leaders(UNCLEAN, [("$", [0])])), PLACEMENT,
                 given(delete_topics("$")), given(unregister_broker(4))):
        step(session)


def elections() -> Iterator[Scenario]:
    for label, kind in (("preferred", PREFERRED), ("unclean", UNCLEAN)):
        for title, topics in {"two partitions": [("$", [0, 1])], "unknown partition": [("$", [2, -1])],
                              "unknown topic": [("$-no", [0]), ("$", [0])]}.items():
            yield Scenario(f"elect {label}: {title}", [*UNBALANCED, elect_leaders(kind, topics), PLACEMENT])
        yield Scenario(f"elect {label}: all partitions", [
            *UNBALANCED, own_topics("replicaElectionResults", "topic", elect_leaders(kind, None)), PLACEMENT], raw=True)
    raw: dict[str, list[tuple[str, list[int]]]] = {
        "repeated partition": [("$", [0, 0])], "repeated topic": [("$", [0]), ("$", [1])], "no partition": [("$", [])],
        "empty request": []}
    for title, topics in raw.items():
        yield Scenario(f"elect preferred: {title}",
                       [*UNBALANCED, elect_leaders(PREFERRED, topics), PLACEMENT], raw=True)
    yield Scenario("elect preferred: fenced", [given_topic([3, 1]), elect_leaders(PREFERRED, [("$", [0])]), PLACEMENT])
    yield Scenario("elect: unknown type", [given_topic(), elect_leaders(5, [("$", [0])])], raw=True)
    yield Scenario("elect: without a leader", [leaderless])
    yield Scenario("elect: versions", [*UNBALANCED, elect_leaders(PREFERRED, [("$", [0, 1, 2])]), PLACEMENT],
                   versions=range(3))


def reassignments() -> Iterator[Scenario]:
    targets: dict[str, Sequence[int] | None] = {
        "same replicas": [1, 2], "reorder": [2, 1], "shrink": [1], "remove the leader": [2], "add fenced": [1, 2, 3],
        "swap for fenced": [1, 3], "only fenced": [3], "unknown broker": [1, 7], "negative broker": [-1],
        "repeated broker": [1, 1], "cancel": None}
    for title, target in targets.items():
        yield Scenario(f"reassign: {title}", [given_topic([1, 2]), reassign(("$", 0, target)), see_moves, PLACEMENT])
        yield Scenario(f"reassign while moving: {title}", [*MOVING, reassign(("$", 0, target)), see_moves, PLACEMENT])
    for title, target in {"same size": [2, 1], "smaller": [1], "larger": [1, 2, 3]}.items():
        for label, steps in (("reassign", MOVING[:1]), ("reassign while moving", MOVING)):
            yield Scenario(f"{label}: fixed replication factor, {title}",
                           [*steps, reassign(("$", 0, target), resize=False), see_moves])
    yield Scenario("reassign: to completion", [given_topic([1]), reassign(("$", 0, [2])), wait_for_move, PLACEMENT])
    yield Scenario("reassign: some fail", [
        given_topic([1, 2]), reassign(("$", 0, [2, 1]), ("$", 5, [1]), ("$-no", 0, [1]), ("$-no", 1, None)), PLACEMENT])
    for title, request in {"no replica": reassign(("$", 0, [])), "negative partition": reassign(("$", -1, [1])),
                           "repeated partition": reassign(("$", 0, [2, 1]), ("$", 0, [1, 2, 3])),
                           "empty request": reassign()}.items():
        yield Scenario(f"reassign: {title}", [given_topic([1, 2]), request, see_moves], raw=True)
    yield Scenario("reassign while moving: add partitions", [*MOVING, create_partitions(("$", 3, None)), see_topic()])
    yield Scenario("reassign while moving: delete the topic", [*MOVING, delete_topics("$"), see_moves])
    yield Scenario("reassign: versions", [
        *MOVING, reassign(("$", 0, None), ("$", 1, [3, 2]), ("$-no", 0, [1])), see_moves], versions=range(2))
    yield Scenario("list reassignments: some", [*MOVING, list_reassignments([("$", [0, 1, 5]), ("$-no", [0])])])
    yield Scenario("list reassignments: all",
                   [*MOVING, own_topics("topics", "name", list_reassignments(None))], raw=True)
    yield Scenario("list reassignments: repeated", [*MOVING, list_reassignments([("$", [0, 0])] * 2)], raw=True)
    yield Scenario("list reassignments: empty request", [*MOVING, list_reassignments([])], raw=True)


def scenarios() -> Iterator[Scenario]:
    yield from elections()
    yield from reassignments()
