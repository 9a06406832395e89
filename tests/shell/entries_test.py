#!/usr/bin/env python3
"""Tests the ranges, statistics, expiry and limits of `kvorumctl entry`."""
import json
import unittest
from base64 import b64decode, b64encode
from pathlib import Path
from typing import Any

from harness import wait_for
from shell_case import ShellCase


class EntriesTest(ShellCase):
    def commit(self, request: dict[str, Any], code: int = 0) -> None:
        self.ctl("commit --file -", code, json.dumps(request))

    def fill(self, namespace: str, keys: list[str]) -> None:
        for first in range(0, len(keys), 1000):
            self.commit({"operations": [{"put_entry": {"namespace": namespace, "key": key}}
                                        for key in keys[first:first + 1000]]})

    def listed(self, words: str) -> list[str]:
        return [line.split()[0] for line in self.ctl(f"entry list {words}").splitlines()[1:]]

    def test_a_list_takes_bounds_an_order_and_a_delimiter(self) -> None:
        self.fill("l", ["a", "b/1", "b/2", "c", "d/1"])
        for flags, items in (("--start b/2 --end d/1", "b/2 c"), ("--reverse --limit 2", "d/1 c"),
                             ("--reverse --after b/2", "b/1 a"), ("--delimiter /", "a b/ c d/"),
                             ("--delimiter / --reverse --stats", "d/ c b/ a"), ("--delimiter / --after b/", "c d/"),
                             ("--delimiter / --limit 2", "a b/"), ("--prefix b/ --delimiter /", "b/1 b/2")):
            self.assertEqual(self.listed(f"--namespace l {flags}"), items.split(), flags)
        self.assertEqual(self.ctl("entry list --namespace l --count"), "5\n")
        self.assertEqual(self.ask("entry list --namespace l --count --delimiter /")["count"], "4")
        self.ctl("entry list --count --limit 1", 2)

    def test_a_list_of_several_pages_is_a_precondition(self) -> None:
        self.fill("p", [f"{number:04}" for number in range(1500)])
        for flags in ("", "--reverse"):
            for changed in ("0000", "1499"):
                state = self.ask(f"entry list --namespace p --keys-only {flags}")["state"]
                request = {"preconditions": [{"range": state}], "operations": [{"put_entry": {"key": "checked"}}]}
                self.commit(request)
                self.ctl(f"entry put --namespace p {changed} new")
                self.commit(request, 4)

    def test_several_keys_are_read_although_one_is_missing(self) -> None:
        self.fill("g", ["a", "[b,c]"])
        results = self.ask("entry get --namespace g a '[b,c]' a")["results"]
        self.assertEqual([result["entry"]["key"] for result in results], ["a", "[b,c]", "a"])
        self.assertRegex(self.ctl("entry get --namespace g missing a", 3), r"(?s)\na .*UNKNOWN_KEY")
        self.assertIn("one key", self.ctl("entry get a b --raw", 2))

    def test_writes_are_counted_and_can_be_expected(self) -> None:
        first = self.ask("entry put counted 1 --expected-writes 0")["version"]
        self.ctl("entry put counted 2 --expected-writes 2", 4)
        second = self.ask("entry put counted 2 --expected-writes 1 --ttl 1h")["version"]
        self.assertRegex(self.ctl("entry get counted --stats"),
                         rf'counted +{second} +{first} +2 +\S+Z +\S+Z +3[56]\d\ds +"2"')
        self.ctl("entry delete counted --expected-writes 1", 4)
        self.ctl("entry delete counted --expected-writes 2 --dry-run")
        self.ctl("entry delete counted --expected-writes 2")
        self.ctl("entry get counted", 3)

    def test_an_entry_expires_unless_it_is_written_again(self) -> None:
        self.ctl("entry put --namespace t kept 1 --ttl 1h")
        self.assertIn("not changed", self.ctl("entry put --namespace t kept 2 --ttl 1s --if-not-exists"))
        self.ctl("entry put --namespace t kept 3")
        self.assertNotIn("expires_in", self.ask("entry get --namespace t kept")["entry"])
        self.ctl("entry put --namespace t brief 1 --ttl 500ms")
        wait_for(lambda: self.listed("--namespace t") == ["kept"])
        for flags in ("--ttl 5", "--ttl 0s", "--ttl ''", "--ttl 5s --session s"):
            self.ctl(f"entry put k v {flags}", 2)

    def test_a_put_keeps_the_owner_or_the_value_or_warns(self) -> None:
        self.ctl("entry put u 1 --keep-owner", 3)
        self.ctl("entry put u 1")
        self.assertNotIn("warning", self.ctl("entry put u --keep-value --ttl 1h 2>&1"))
        self.assertEqual(self.ask("entry get u")["entry"]["value"], b64encode(b"1").decode())
        self.ctl("entry put u 2 --keep-owner")
        self.assertIn("expires_in", self.ask("entry get u")["entry"])
        self.assertIn("is now permanent", self.ctl("entry put u 3 2>&1"))
        for flags in ("4 --keep-value", "4 --keep-owner --ttl 5s"):
            self.ctl(f"entry put u {flags}", 2)

    def test_a_range_is_deleted_in_one_commit_and_needs_yes(self) -> None:
        self.fill("r", ["a", "b", "c", "d"])
        delete = "entry delete-range --namespace r"
        self.assertIn("delete 2 entries", self.ctl(f"{delete} --start b --end d", 2))
        self.assertEqual(self.ctl(f"{delete} --start b --yes --dry-run"), "would delete 3 entries\n")
        self.ctl(f"{delete} --prefix '' --yes", 2)
        self.assertIn("deleted 2 entries, but not 1 held locks",
                      self.ctl(f"lock --namespace r bb -- kvorumctl {delete} --start b --end d --yes"))
        self.assertEqual(self.listed("--namespace r"), ["a", "d"])

    def test_a_bound_that_is_given_but_empty_deletes_nothing(self) -> None:
        def deletion(**fields: Any) -> str:
            return json.dumps({"operations": [{"deleteEntries": {"range": {"namespace": "e", **fields}}}]})

        self.fill("e", ["a", "b", "c"])
        for flags in ("--start b --end ''", "--start '' --end c", "--prefix '' --start b"):
            self.assertIn("empty", self.ctl(f"entry delete-range --namespace e {flags} --yes", 2))
        for text in (deletion(prefix=None), deletion(start="b", end=""), deletion(namespace=None, prefix="a")):
            self.assertIn("null or empty", self.ctl("commit --file -", 2, text))
        self.assertEqual(self.listed("--namespace e"), ["a", "b", "c"])
        self.assertIn("2 entries in namespace e from b\n", self.ctl("commit --file -", 0, deletion(start="b")))

    def test_limits_are_shown_and_changed(self) -> None:
        self.fill("small", ["a", "b"])
        limit = "entry limit --namespace small"
        self.assertIn("would be 1 entries", self.ctl(f"{limit} --max-entries 1 --dry-run"))
        self.assertIn("are 2 entries and 1024 bytes", self.ctl(f"{limit} --max-entries 2 --max-bytes 1KiB"))
        self.assertRegex(self.ctl("entry namespaces"), r"(?s)\nsmall +2 +2 +2 +1024 +100%.*\(store\) .* 1000000 ")
        self.assertRegex(self.ctl("entry limit"), r"namespace small +2 +1024")
        self.assertIn("LIMIT_EXCEEDED", self.sh("! kvorumctl entry put --namespace small c 2>&1"))
        self.assertIn("100000 entries and 1024 bytes", self.ctl(f"{limit} --max-entries default"))
        self.ctl("entry put --namespace small c")
        for flags in ("--max-entries 5", "--store", "--store --namespace a --max-entries 5", "--store --max-entries 0",
                      "--store --max-bytes 5MB"):
            self.ctl(f"entry limit {flags}", 2)

    def test_the_largest_value_passes_every_command(self) -> None:
        value = bytes(range(250)) * 4000
        Path("largest").write_bytes(value)
        watch = self.quorum.spawn("kvorumctl", "watch", "--namespace=big", "--count=2", "-o", "json")
        watch.expect("snapshot_end")
        self.ctl("entry put --namespace big a --value-file largest")
        self.commit({"operations": [{"put_entry": {"namespace": "big", "key": key, "value": b64encode(value).decode()}}
                                    for key in "bcd"]})
        self.assertEqual(watch.wait(), 0)
        self.sh("kvorumctl entry get --namespace big d --raw | cmp - largest")
        for entries in (self.ask("entry list --namespace big")["entries"],
                        [result["entry"] for result in self.ask("entry get --namespace big a b c d")["results"]],
                        [json.loads(line)["record"]["entry"] for line in watch.lines if '"record"' in line]):
            self.assertEqual([b64decode(entry["value"]) == value for entry in entries], [True] * 4)
        self.assertIn("VALUE_TOO_LARGE", self.sh("(cat largest; echo) | kvorumctl entry put k --value-file -", 1))


class OutageTest(ShellCase):
    size = 3

    def test_a_watch_begins_without_a_leader_and_says_so(self) -> None:
        self.ctl("entry put before 1")
        survivor = self.quorum.leader()
        for node in set(self.quorum.nodes) - {survivor}:
            self.quorum.nodes[node].kill()
        watch = self.quorum.spawn("kvorumctl", "watch", "--prefix", "before")
        watch.expect('key="before"')
        watch.expect("no leader confirmed")


if __name__ == "__main__":
    unittest.main()
