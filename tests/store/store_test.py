#!/usr/bin/env python3
"""Compares one library's store API with a sorted map. Usage: store_test.py BIN_DIR cpp|python|java|go [SEED]

A seed repeats the calls of each namespace, but not their timing. See README.md.
"""
import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

from checker import Checker
from driver import Driver, driver_command
from harness import Quorum, say, wait_for
from model import Scan
from random_calls import KEYS, RandomCalls
from register import check_linearizable, use_register
from subscriber_frames import check_subscriber_frames

CALLERS, REGISTER_CALLERS, STEPS, FAILOVERS = 12, 4, 60, 2
MAX_VALUE_BYTES = 1_000_000
PIPELINE_END_S = 10  # far above the time after which a library closes an idle pipeline


def replace_leader(quorum: Quorum) -> None:
    leader = quorum.leader()
    quorum.nodes[leader].kill()
    quorum.start(leader)
    quorum.wait_until_ready()


def run_random_calls(checker: Checker, seed: str, may_end: threading.Event) -> None:
    calls, steps = RandomCalls(checker, seed), 0
    while steps < STEPS or not may_end.is_set():
        calls.step()
        steps += 1
    # A watch that has reported too much shows it before this commit.
    checker.commit([], [("put", key, "last", None) for key in KEYS])
    checker.check_watches()


def check_concurrent_callers(quorum: Quorum, driver: Driver, name: str, seed: int) -> None:
    """Each caller has its own namespace and model, and others share one key. Leaders are killed meanwhile."""
    may_end = threading.Event()
    checkers = [Checker(driver, f"{name}-{caller}") for caller in range(CALLERS)]

    def commit_count() -> int:
        return sum(len(checker.model.commits) for checker in checkers)

    with ThreadPoolExecutor(CALLERS + REGISTER_CALLERS) as pool:
        sharers = [pool.submit(use_register, Checker(driver, f"{name}-shared"), f"v{number}", may_end)
                   for number in range(REGISTER_CALLERS)]
        callers = [pool.submit(run_random_calls, checker, f"{seed}-{name}-{number}", may_end)
                   for number, checker in enumerate(checkers)]
        try:
            for _ in range(FAILOVERS):
                goal = commit_count() + 5 * CALLERS
                wait_for(lambda: commit_count() >= goal or any(caller.done() for caller in callers), "more commits")
                replace_leader(quorum)
        finally:
            may_end.set()
        for caller in as_completed(callers):
            caller.result()
    history = [operation for sharer in sharers for operation in sharer.result()]
    check_linearizable(history)
    say(f"{name}: {commit_count()} commits agree with the model, and {len(history)} calls on one key are linearizable")


def check_transport(quorum: Quorum, checker: Checker, is_batching: bool) -> None:
    """Checks that the driver's mode has its effect. A pipeline is counted when it ends."""
    def count(method: str) -> float:
        return sum(value for node in quorum.nodes for name, value in quorum.metrics(node).items()
                   if name.startswith("kvorum_requests_total") and method in name)

    for method, words in (("GetMany", ("get", "k")), ("PipelineService", ("put", "k", "v", None, None, None))):
        def is_used_by_a_burst() -> bool:
            for call in [checker.send(*words) for _ in range(64)]:
                call.result()
            # Another burst would keep the pipeline open, so it is sent only if this one did not overlap.
            next_burst = time.monotonic() + (PIPELINE_END_S if is_batching else 0)
            wait_for(lambda: count(method) > before or time.monotonic() >= next_burst)
            return count(method) > before

        before = count(method)
        if is_batching:
            wait_for(is_used_by_a_burst, f"a call of {method}")
        else:
            assert not is_used_by_a_burst() and not count("PipelineService"), f"{method} was used"


def check_one_winner(checker: Checker) -> None:
    calls = [checker.send("put", "contested", f"v{number}", None, 0, None) for number in range(32)]
    replies = [call.reply() for call in calls]
    (winner,) = [number for number, reply in enumerate(replies) if reply[0] == "ok"]
    assert sum(reply[:2] == ["error", "INVALID_UPDATE_VERSION"] for reply in replies) == len(calls) - 1, replies
    checker.send("get", "contested").expect(f"v{winner}", replies[winner][1])


def check_many_pages(checker: Checker) -> None:
    keys = [f"many/{number:04}" for number in range(1100)]
    for group in (keys[:1000], keys[1000:]):
        checker.commit([], [("put", key, "v", None) for key in group])
    checker.count(Scan("many/"))
    for scan, changed in ((Scan("many/"), keys[-1]), (Scan("many/", reverse=True), keys[0])):
        page = checker.scan(scan)
        assert checker.commit([("unchanged", page)], [("delete", changed)])
        assert not checker.commit([("unchanged", page)], [("put", "other", "v", None)]), "the last page has changed"
    checker.delete_prefix("many/")
    checker.scan(Scan())


def check_large_values(checker: Checker) -> None:
    checker.watch("large/")
    keys = ["large/a", "large/b", "large/c"]
    for key in keys:
        checker.put(key, f"{key[-1]}*{MAX_VALUE_BYTES}")
    checker.send("put", "large/d", f"d*{MAX_VALUE_BYTES + 1}", None, None, None).expect_error("VALUE_TOO_LARGE")
    checker.get_many([*keys, "large/d"], is_atomic=False)
    checker.scan(Scan("large/"))
    checker.delete_range(Scan("large/"))
    checker.check_watches()


def check_expiry(checker: Checker) -> None:
    checker.watch("")
    checker.put("kept", "v", ttl=3600)
    checker.commit([], [("put", "cleared", "v", 1), ("put", "cleared", "v", None)])
    start = time.monotonic()
    checker.put("short", "v", ttl=1)
    checker.model.delete(["short"])
    checker.model.end_commit()
    checker.check_watches()
    assert time.monotonic() - start >= 1, "the entry has expired early"
    checker.scan(Scan())


def check_updates(checker: Checker) -> None:
    def value_and_expires():
        fields = checker.send("stat", "k").result()[0].split(",")
        return fields[1], fields[-1]

    checker.send("update", "k", "v", None, None).expect_error("UNKNOWN_KEY")
    checker.put("k", "first")
    (version,) = checker.send("update", "k", None, 3600, None).result()
    assert value_and_expires() == ("first", "1")
    checker.send("update", "k", "second", None, version).result()
    assert value_and_expires() == ("second", "1")
    checker.send("update", "k", "third", None, version).expect_error("INVALID_UPDATE_VERSION")


def check_lost_positions(checker: Checker) -> None:
    checker.scan(Scan())
    generation, epoch, offset = map(int, checker.positions[-1][0].split(":"))
    for position, reason in ((f"{generation ^ 1}:{epoch}:{offset}", "GENERATION_MISMATCH"),
                             (f"{generation}:{epoch - 1}:{offset}", "POSITION_DISCARDED")):
        checker.send("watch", "", False, position, False).expect_error(reason)


def check_positions(checker: Checker) -> None:
    """A watch since a commit begins with the next write, and reports its progress while other keys change."""
    commits = [checker.send("commit", ("put", "k", "v", None)) for _ in range(16)]
    ends = sorted((int(result.split(",")[0]), position) for position, result in (call.result() for call in commits))
    for (_, position), (following, _) in zip(ends, ends[1:]):
        _, _, _, event = checker.send("watch", "k", False, position, False).reply()
        assert int(event.split(",")[3]) == following, f"the watch since {position} began with {event}"
    quiet = checker.send("watch", "quiet/", False, ends[0][1], True)
    while True:
        kind, position, _, *events = quiet.reply()
        assert kind == "batch" and not events
        if int(position.split(":")[2]) > ends[-1][0]:
            break


def main() -> None:
    bin_dir, library = Path(sys.argv[1]).resolve(), sys.argv[2]
    seed = int(sys.argv[3]) if len(sys.argv) > 3 else int(os.environ.get("KVORUM_SEED", 1))
    say(f"seed {seed}")
    with Quorum(bin_dir) as quorum:
        command = driver_command(quorum, bin_dir, library)
        for mode in ("unary", "batching"):
            driver = Driver(quorum, [*command, quorum.endpoints, mode])
            check_transport(quorum, Checker(driver, f"{mode}-transport"), mode == "batching")
            check_concurrent_callers(quorum, driver, mode, seed)
            check_one_winner(Checker(driver, f"{mode}-winner"))
            check_large_values(Checker(driver, f"{mode}-large"))
        for check in (check_many_pages, check_expiry, check_updates, check_lost_positions, check_positions):
            check(Checker(driver, check.__name__))
        check_subscriber_frames(quorum, driver, command)


if __name__ == "__main__":
    main()
