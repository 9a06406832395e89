#!/usr/bin/env python3
"""Builds the manual's site in strict mode, and checks the length of each reader's path.

Strict mode fails on a page that the navigation lacks, and on a link that leads nowhere or leaves docs.
"""
import json
import re
import sys
import tempfile
import unittest
from pathlib import Path

from harness import TOP, run
from navigation import pages_of_use
from pages import read_page

USES = ("Brokers and the store", "etcd", "Partitioned services", "Kafka")
MAX_PATH_WORDS = 2500
README_WORDS_BELOW = 850


def read_link(link: str) -> str:
    """Returns a whole page, or the second-level section that the link names."""
    page, _, anchor = link.partition("#")
    if not anchor:
        return read_page(page)
    [section] = [text for text in read_page(page).split("\n## ")
                 if text.splitlines()[0].lower().replace(" ", "-") == anchor]
    return section


class SiteTest(unittest.TestCase):
    def test_the_site_builds_with_search(self) -> None:
        site = Path(self.enterContext(tempfile.TemporaryDirectory()))
        run(sys.executable, "-m", "mkdocs", "build", "--strict", "--site-dir", site, cwd=TOP)
        index = json.loads((site / "search/search_index.json").read_text(encoding="utf-8"))
        self.assertIn("etcd/inspect/#undo", [entry["location"] for entry in index["docs"]])
        # This list has code blocks in its items, and falls apart if their indentation is misread.
        steps = (site / "operations/bootstrap/index.html").read_text(encoding="utf-8")
        self.assertEqual([items.count("<li>") for items in re.findall("<ol>.*?</ol>", steps, re.DOTALL)], [4])

    def test_every_use_has_the_same_shape(self) -> None:
        for use in USES:
            first, second, *_, last = [Path(page).stem for page in pages_of_use(use)]
            self.assertEqual((first, second, last), ("try", "production", "differences"), use)

    def test_every_path_to_production_is_short(self) -> None:
        table = read_link("docs/README.md#choose-your-use")
        for use in USES:
            [row] = re.findall(rf"^\| {use} \|.*", table, re.MULTILINE)
            links = [f"docs/{link}" for link in re.findall(r"\]\((.*?)\)", row)]
            self.assertLessEqual(set(pages_of_use(use)[:2]), set(links), use)
            words = sum(len(read_link(link).split()) for link in links)
            print(f"{use}: {words} words")
            self.assertLessEqual(words, MAX_PATH_WORDS, use)

    def test_the_readme_is_short(self) -> None:
        self.assertLess(len(read_page("README.md").split()), README_WORDS_BELOW)


if __name__ == "__main__":
    unittest.main()
