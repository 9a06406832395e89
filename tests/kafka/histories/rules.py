"""The accepted differences between the partitions of KRaft and Kvorum. docs/kafka/differences.md explains them."""
import dataclasses

from histories.side import Partition


@dataclasses.dataclass(frozen=True)
class Difference:
    event: str
    before: Partition  # the same on both sides
    kraft: Partition
    kvorum: Partition
    kraft_errors: set[int]
    kvorum_errors: set[int]
    lost: set[int]  # the replicas whose disk has failed or was replaced
    allows_unclean: bool

    def is_only_in(self, *fields: str) -> bool:
        return self.kraft_errors == self.kvorum_errors and all(
            value == getattr(self.kvorum, name) for name, value in vars(self.kraft).items() if name not in fields)

    def only_kvorum_completed_the_move(self) -> bool:
        kraft, kvorum = self.kraft, self.kvorum
        return (bool(kraft.adding | kraft.removing) and not kvorum.adding | kvorum.removing
                and kvorum.replicas == [node for node in kraft.replicas if node not in kraft.removing]
                and kraft.adding - kraft.removing <= kvorum.isr == kraft.isr - kraft.removing)

    def __str__(self) -> str:
        return "".join(f"\n    {name:15}{value}" for name, value in vars(self).items())


def a_new_reassignment_replaces_the_running_one(case: Difference) -> bool:
    """KRaft merges the two, and then waits forever for a replica that it both adds and removes."""
    before = case.before
    if case.event == "reassign":
        return bool(before.adding | before.removing)
    return bool(before.adding & before.removing) and case.only_kvorum_completed_the_move()


def a_new_minimum_keeps_replicas_that_are_still_complete(case: Difference) -> bool:
    return case.event == "min.insync.replicas" and case.kvorum == case.before and case.is_only_in("elr", "last_known")


def a_lost_or_removed_replica_is_not_eligible(case: Difference) -> bool:
    return case.is_only_in("elr") and case.kvorum.elr == (case.kraft.elr & set(case.kraft.replicas)) - case.lost


def an_empty_replica_does_not_lead(case: Difference) -> bool:
    return case.kraft.leader in case.lost and case.kvorum.leader not in case.lost and len(case.before.replicas) > 1


def an_election_completes_a_move_at_once(case: Difference) -> bool:
    """KRaft completes it with the next change of the partition."""
    return case.before.leader != case.kraft.leader == case.kvorum.leader and case.only_kvorum_completed_the_move()


def a_cancellation_without_an_isr_succeeds_if_it_loses_nothing(case: Difference) -> bool:
    before, kvorum = case.before, case.kvorum
    return (case.event == "cancel" and not before.isr and not case.kvorum_errors
            and (kvorum.leader, kvorum.elr, kvorum.last_known) == (-1, before.elr, before.last_known))


def no_replica_is_removed_in_favor_of_a_lost_one(case: Difference) -> bool:
    before = case.before
    return (case.event in ("cancel", "reassign") and before.leader < 0 and bool(before.isr & case.lost)
            and set(case.kraft.replicas) < set(case.kvorum.replicas))


def an_unclean_cancellation_puts_only_a_leader_in_the_isr(case: Difference) -> bool:
    """KRaft declares the first replica to be in sync, even if it is down."""
    return (case.event == "cancel" and case.allows_unclean and case.before.isr <= case.before.adding
            and case.kraft.replicas == case.kvorum.replicas and case.kvorum.isr <= {case.kvorum.leader})


def a_due_unclean_election_happens_at_another_time(case: Difference) -> bool:
    """Both sides hold it periodically, which the test turns off, and on different unrelated events."""
    return case.allows_unclean and case.before.leader < 0 and (case.kraft.leader < 0) != (case.kvorum.leader < 0)


def the_last_leader_is_known_after_elr_was_turned_on(case: Difference) -> bool:
    """KRaft records no last leader, or -1, for a partition that was offline at that time."""
    return (case.before.leader < 0 and case.is_only_in("last_known")
            and case.kraft.last_known <= {-1} and case.kvorum.last_known <= case.before.isr)


RULES = (
    a_new_reassignment_replaces_the_running_one,
    a_new_minimum_keeps_replicas_that_are_still_complete,
    a_lost_or_removed_replica_is_not_eligible,
    an_empty_replica_does_not_lead,
    an_election_completes_a_move_at_once,
    a_cancellation_without_an_isr_succeeds_if_it_loses_nothing,
    no_replica_is_removed_in_favor_of_a_lost_one,
    an_unclean_cancellation_puts_only_a_leader_in_the_isr,
    a_due_unclean_election_happens_at_another_time,
    the_last_leader_is_known_after_elr_was_turned_on,
)
