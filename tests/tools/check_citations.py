#!/usr/bin/env python3
"""Checks that everything cited by our comments, tests and documents exists in a clone of the repository.

A citation is a link, or the name of a rule ("raft rule V1"), a simulator invariant, a known bug ("mutant R03"), a
document, a source file, or a test in a page of rules. Section numbers are allowed for public sources only. Run it from
any directory, or pass the root of another tree. It lists every violation and exits with 1 if there is one.
"""

import pathlib
import re
import sys
from collections.abc import Iterator

RULE_PAGES = {
    "raft rule": "server/raft/RULES.md",
    "metadata rule": "server/metadata/RULES.md",
    "storage rule": "storage/DURABILITY.md",
    "API promise": "docs/concepts/guarantees.md",
}
SUFFIXES = {".h", ".cc", ".proto", ".py", ".sh", ".txt", ".cmake", ".yml", ".yaml", ".md"}
# Released files are frozen, and the site's own build checks its navigation.
LEFT_OUT = {"build", "node_modules", ".git", "released", "check_citations_test.py", "mkdocs.yml"}
FOREIGN_FILES = {"zkSnapShotToolkit.sh"}  # ZooKeeper's; the help of kvorumctl names it without a folder

SECTION = "\u00a7"
SEPARATOR = re.compile(r", | and | to ")
LIST = r"((?:{0})(?:(?:, | and | to )(?:{0}))*)"
RULE = re.compile(rf"(?i:({'|'.join(RULE_PAGES)})s?) " + LIST.format(r"[A-Z]\d+\b"))
INVARIANT = re.compile(r"\b[Ii]nvariants? " + LIST.format(r"\d+\b"))
MUTANT = re.compile(r"\b[Mm]utants? " + LIST.format(r"R\d\w*|(?:[A-Z][a-z]+){2,}"))
DOCUMENT = re.compile(r"(?<![\w./*-])(grpc )?([\w.-]+/)*[\w.-]+\.md\b")
SOURCE = re.compile(r"(?<![\w./*<-])(?:[\w-]+/)*[a-z]\w+\.(?:cc|h|proto|py|sh)\b")
LINK = re.compile(r"\]\((?!\w+:|#)([^)#\s]+)")
HEADING_LINK = re.compile(r"\]\((?!\w+:)([^)#\s]*)#([^)\s]+)")
HEADING = re.compile(r"^#+ (.*)", re.MULTILINE)
TEST = re.compile(r"`(?:(\w+Test)\.)?([A-Z]\w+|\*)`")
PUBLIC_SECTION = re.compile(rf"(?:Raft|thesis|RFC \d+)(?:,? (?:and )?{SECTION}[\d.]+)+")

DEFINED_RULE = re.compile(r"^(?:- \*\*|\| )([A-Z]\d+)\b", re.MULTILINE)
DEFINED_INVARIANT = re.compile(r"\b(\d+) [A-Z]\w+")
DEFINED_TEST = re.compile(r"^TEST(?:_F|_P)?\((\w+),\s*(\w+)\)", re.MULTILINE)

COMMENT = {".md": re.compile(r"(.*)"), ".h": re.compile(r"//(.*)")}
COMMENT.update({".cc": COMMENT[".h"], ".proto": COMMENT[".h"]})
SCRIPT_COMMENT = re.compile(r"#(.*)")
COMMENT_GOES_ON = re.compile(r"\n[ \t]*(?://|#)?[ \t]*")
FENCED = re.compile(r"^```.*?^```", re.MULTILINE | re.DOTALL)


def read(path: pathlib.Path) -> str:
    return path.read_text() if path.exists() else ""


class Defined:
    """The names that can be cited."""

    def __init__(self, root: pathlib.Path) -> None:
        self.root = root
        self.names: set[str] = set()
        self.twice: list[str] = []
        for kind, page in RULE_PAGES.items():
            for name in DEFINED_RULE.findall(read(root / page)):
                if f"{kind} {name}".lower() in self.names:
                    self.twice.append(f"{page}: {name} stands twice")
                self.names.add(f"{kind} {name}".lower())
        for page_of_tests in (root / "tests").glob("*.md"):
            for row in read(page_of_tests).splitlines():
                if row.startswith("|"):
                    self.names.update(f"invariant {n}" for n in DEFINED_INVARIANT.findall(row))
        for row in read(root / "tests/sim/mutants.txt").splitlines():
            self.names.add(f"mutant {row.split('|')[0].strip()}".lower())
        self.tests = {test for path in (root / "tests").rglob("*_test.cc")
                      for test in DEFINED_TEST.findall(read(path))}
        self.files = [f"/{path.relative_to(root)}" for path in files_below(root)]

    def has_document(self, name: str, citing: pathlib.Path) -> bool:
        return (self.root / name).exists() or (citing.parent / name).exists()

    def has_source(self, name: str) -> bool:
        """Returns whether the file exists. Paths outside our folders refer to other projects and are accepted."""
        folder = name.split("/")[0]
        is_foreign = name in FOREIGN_FILES or (folder != name and not (self.root / folder).exists())
        return is_foreign or any(file.endswith(f"/{name}") for file in self.files)

    def has_test(self, suite: str, name: str) -> bool:
        return any(suite in ("", defined) and name in ("*", test) for defined, test in self.tests)


def cited_names(text: str) -> Iterator[str]:
    for kind, names in RULE.findall(text):
        yield from (f"{kind} {name}" for name in SEPARATOR.split(names))
    for names in INVARIANT.findall(text):
        yield from (f"invariant {name}" for name in SEPARATOR.split(names))
    for names in MUTANT.findall(text):
        yield from (f"mutant {name}" for name in SEPARATOR.split(names))


def cited_tests(text: str) -> Iterator[tuple[str, str]]:
    """Yields the tests that a page of rules names in the last cell of each row."""
    for row in text.splitlines():
        if row.startswith("| ") and "Test." in row:
            yield from TEST.findall(row.rstrip(" |").split(" | ")[-1])


def anchors_of(page: pathlib.Path) -> set[str]:
    """Returns the link targets that Markdown renderers derive from the page's headings."""
    headings = HEADING.findall(FENCED.sub("", read(page)))
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def breaches_of(path: pathlib.Path, defined: Defined) -> Iterator[str]:
    lines = read(path)
    text = COMMENT_GOES_ON.sub(" ", lines)
    for name in cited_names(text):
        if name.lower() not in defined.names:
            yield f"there is no {name}"
    # A Markdown link in source code belongs to a generated page, and is checked there.
    for document in DOCUMENT.finditer(text if path.suffix == ".md" else LINK.sub("", text)):
        if not document[1] and not defined.has_document(document[0], path):
            yield f"there is no document {document[0]}"
    comments = "\n".join(COMMENT.get(path.suffix, SCRIPT_COMMENT).findall(lines))
    for source in SOURCE.findall(comments):
        if not defined.has_source(source):
            yield f"there is no file {source}"
    if SECTION in PUBLIC_SECTION.sub("", text):
        yield f"a section ({SECTION}) of what is no public source"
    if path.suffix == ".md":
        for link in LINK.findall(FENCED.sub("", lines)):
            if not (path.parent / link).exists():
                yield f"the link {link} leads nowhere"
        for link, anchor in HEADING_LINK.findall(FENCED.sub("", lines)):
            page = path.parent / link if link else path
            if page.suffix == ".md" and page.exists() and anchor not in anchors_of(page):
                yield f"the link {link}#{anchor} names no heading"
    if path.relative_to(defined.root).as_posix() in RULE_PAGES.values():
        for suite, name in cited_tests(lines):
            if not defined.has_test(suite, name):
                yield f"there is no test {suite or 'of any suite'}.{name}"


def files_below(folder: pathlib.Path) -> Iterator[pathlib.Path]:
    for path in sorted(folder.iterdir()):
        if path.name in LEFT_OUT:
            continue
        if path.is_dir():
            yield from files_below(path)
        elif path.suffix in SUFFIXES:
            yield path


def check(root: pathlib.Path) -> list[str]:
    defined = Defined(root)
    return defined.twice + [f"{path.relative_to(root)}: {breach}"
                            for path in files_below(root) for breach in breaches_of(path, defined)]


def main() -> int:
    root = pathlib.Path(sys.argv[1] if len(sys.argv) > 1 else pathlib.Path(__file__).parents[2])
    breaches = check(root.resolve())
    print("\n".join(breaches + [f"{len(breaches)} breaches"]))
    return 1 if breaches else 0


if __name__ == "__main__":
    sys.exit(main())
