#!/usr/bin/env python3
"""Ties each rule of "Write a broker" to a check and a faulty broker, or to the page's reason why it has none."""

import re
import unittest
from pathlib import Path

import mistakes

TOP = Path(__file__).resolve().parents[2]


def read(*paths: str) -> str:
    return "".join((TOP / path).read_text(encoding="utf-8") for path in paths)


def names_under(header: str, page: str) -> list[str]:
    """Returns the names in the first column of the page's tables that begin with `header`."""
    tables = re.findall(rf"^\| {header} \|.*?\n\n", read(page) + "\n", re.MULTILINE | re.DOTALL)
    return [name for table in tables for row in table.splitlines()[2:-1]
            for name in re.findall(r"`([a-z-]+)`", row.split(" | ")[0])]


POINTS = re.findall(r'^ +\{"([a-z-]+)",\s+"', read("server/faults/scorecard.cc", "client/cli/broker_write_check.cc"),
                    re.MULTILINE)


class BrokerRulesTest(unittest.TestCase):
    def test_each_rule_is_either_checked_or_listed_as_unchecked(self) -> None:
        self.assertCountEqual(names_under("Rule", "docs/development/writing-a-broker.md"),
                              POINTS + names_under("Rules", "docs/development/writing-a-broker.md"))

    def test_each_check_is_the_first_failure_of_a_faulty_broker(self) -> None:
        self.assertCountEqual({points[0] for points in mistakes.ALL.values()}, POINTS)

    def test_each_check_is_documented(self) -> None:
        self.assertCountEqual(names_under("Point", "docs/development/fault-injection.md"), POINTS)


if __name__ == "__main__":
    unittest.main()
