#!/usr/bin/env python3
"""Checks that check_citations.py reports each kind of broken citation, and accepts valid ones."""

import pathlib
import tempfile
import unittest

import check_citations

SOUND = {
    "server/raft/RULES.md": "- **V1** One vote.\n- **V2** The longer log.\n",
    "server/metadata/RULES.md": "| B1 | One session. | `OneTest.Holds` |\n",
    "tests/README.md": "| 3 VoteOnce, 4 VoteDurable | one vote | `ElectionChecker` |\n",
    "tests/sim/mutants.txt": "R01 | classic | votes are forgotten\n",
    "tests/unit/one_test.cc": "TEST(OneTest, Holds) {}  // invariants 3 and 4, mutant R01\n",
    "server/raft/vote.cc": "// Raft rules V1 and\n// V2 (Raft \u00a75.2, \u00a75.4); RULES.md.\n#include \"gone.h\"\n",
    "server/raft/vote.h": "// See vote.cc, and lib/their_votes.cc of others.\n",
    "README.md": "[rules](server/raft/RULES.md)\n```\n[](const Set& set)\n```\n",
}


def breaches_with(path: str, text: str) -> list[str]:
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(folder)
        for name, content in {**SOUND, path: text}.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(content)
        return check_citations.check(root)


class CheckCitationsTest(unittest.TestCase):
    def test_passes_what_leads_somewhere(self) -> None:
        self.assertEqual(breaches_with("LICENSE", ""), [])

    def test_finds_each_citation_that_leads_nowhere(self) -> None:
        for text, breach in {
            "// As raft rule V3 says.": "there is no raft rule V3",
            "// Raft rules V1,\n// V2 and V9.": "there is no Raft rule V9",
            "// See metadata rule V1.": "there is no metadata rule V1",
            "// Invariant 5.": "there is no invariant 5",
            "// Found by mutant R02.": "there is no mutant R02",
            "// As design.md says.": "there is no document design.md",
            "// As old_votes.cc counts them.": "there is no file old_votes.cc",
            "// consensus \u00a74.3": "a section (\u00a7) of what is no public source",
        }.items():
            with self.subTest(text):
                self.assertEqual(breaches_with("server/a.cc", text), [f"server/a.cc: {breach}"])

    def test_finds_links_and_tests_that_are_not_there(self) -> None:
        self.assertEqual(breaches_with("server/README.md", "[it](RULES.md)"),
                         ["server/README.md: there is no document RULES.md",
                          "server/README.md: the link RULES.md leads nowhere"])
        rules = "| V1 | One vote. | `OneTest.Breaks` |\n| V2 | The longer log. | |\n"
        self.assertEqual(breaches_with("server/raft/RULES.md", rules),
                         ["server/raft/RULES.md: there is no test OneTest.Breaks"])

    def test_finds_links_to_missing_headings(self) -> None:
        page = "# Use `kvorumctl`, step 1\n```\n# comment\n```\n[a](#use-kvorumctl-step-1) [b](#comment)\n"
        self.assertEqual(breaches_with("server/README.md", page + "[c](raft/RULES.md#votes)"),
                         ["server/README.md: the link #comment names no heading",
                          "server/README.md: the link raft/RULES.md#votes names no heading"])


if __name__ == "__main__":
    unittest.main()
