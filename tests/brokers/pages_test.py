#!/usr/bin/env python3
"""Runs the examples in the clients' pages, and compares the pages' tables with the server's source.

A line of a Python example says what it writes in a comment: `# prints True`.
Usage: pages_test.py BIN_DIR
"""
import os
import re
import sys
import unittest
from pathlib import Path

from harness import TOP, Quorum, run, wait_for

BIN = Path(sys.argv.pop(1))
BROKER_PAGE = "docs/development/writing-a-broker.md"
ERRORS_PAGE = "docs/reference/errors.md"


def read(path):
    return (TOP / path).read_text(encoding="utf-8")


def rows_under(page, heading):
    """Returns (name, other cells) for each name in the first column of the section's table."""
    section = read(page).split(f"# {heading}\n")[1].split("\n#")[0]
    for line in re.findall(r"^\| (`.*) \|$", section, re.MULTILINE):
        names, *cells = line.split(" | ")
        yield from ((name, cells) for name in re.findall(r"`(\w+)`", names))


def snake(name):
    return re.sub("(?<!^)([A-Z])", r"_\1", name).lower()


class TablesTest(unittest.TestCase):
    def test_every_reason_stands_there_with_its_code_advice_and_outcome(self):
        table = re.findall(r"ErrorReason::(\w+),\s+StatusCode::k(\w+),\s+Retry::k(\w+),\s+Outcome::k(\w+)",
                           read("server/base/errors.cc"))
        self.assertCountEqual([row[0] for row in table],
                              re.findall(r"(\w+) = \d", read("protos/kvorum/v1/error.proto")))
        written = [(reason, code.lower(), retry, (re.findall(r"Outcome `(\w+)`", meaning) or ["not_executed"])[0])
                   for reason, (code, retry, meaning) in rows_under(ERRORS_PAGE, "Reasons")]
        self.assertCountEqual(written, [(reason, *map(snake, rest)) for reason, *rest in table])

    def test_the_keys_are_those_that_the_server_sets(self):
        source = "".join(read(path) for path in (TOP / "server").rglob("*.cc"))
        keys = set(re.findall(r'mutable_metadata\(\)\)\["(\w+)"\]', source))
        for key in re.findall(r"(?<!void )SetErrorFact\([^,]+,\s+([^,]+),", source):
            is_of_transaction = key == 'fmt::format("{}_index"'
            keys |= {"operation_index", "precondition_index"} if is_of_transaction else {key.strip('"')}
        keys.remove("publish::kLogStartFact")  # never leaves the server
        keys.remove("name")  # a variable, which restores the keys of a stored error
        headers = "".join(read(path) for path in (TOP / "server").rglob("*.h"))
        constants = dict(re.findall(r'(k\w+Fact)\[\] = "(\w+)"', headers))
        keys = {constants.get(key, key) for key in keys}
        self.assertCountEqual(dict(rows_under(ERRORS_PAGE, "Keys of ErrorInfo.metadata")), keys)

    def test_every_update_of_a_stream_is_explained(self):
        updates = read("protos/kvorum/v1/stream.proto").split("oneof update {")[1].split("}")[0]
        self.assertCountEqual(dict(rows_under(BROKER_PAGE, "The stream")), re.findall(r"(\w+) \w+ = \d", updates))


class ExamplesTest(unittest.TestCase):
    def test_those_in_python_print_what_they_say(self):
        quorum = self.enterContext(Quorum(BIN, size=1))
        for page in (BROKER_PAGE, ERRORS_PAGE, "docs/development/python.md", "docs/development/partitioned-services.md",
                     "docs/development/store.md"):
            examples = re.findall(r"```python\n(.*?)```", read(page), re.DOTALL)
            self.assertTrue(examples)
            for example in examples:
                printed = run(sys.executable, "-c", example.replace("localhost:7400", quorum.endpoints),
                              env={**os.environ, "PYTHONPATH": str(TOP / "client/python"),
                                   "PATH": f"{BIN}:{os.environ['PATH']}"})
                self.assertEqual(list(dict.fromkeys(printed.splitlines())), re.findall("# prints (.*)", example))

    def test_those_in_cpp_are_all_run_here(self):
        page = read("docs/development/cpp.md")
        self.assertEqual(re.findall(r"```cpp\n(?:// Usage: )?(\w*)", page), ["hello", "broker", "tool"])

    def test_the_first_in_cpp_prints_what_it_says(self):
        for secure in (False, True):
            quorum = self.enterContext(Quorum(BIN, size=1, secure=secure))
            variables = {"KVORUM_ENDPOINTS": quorum.endpoints,
                         "KVORUM_TLS_DIRECTORY": quorum.certificates / "admin" if secure else ""}
            self.assertEqual(run(BIN / "readme_hello", env=os.environ | variables).splitlines(),
                             re.findall("// prints (.*)", read("docs/development/cpp.md")))
            self.assertEqual(quorum.ctl("entry", "get", "compacted-to")["entry"]["key"], "compacted-to")

    def test_the_broker_in_cpp_applies_and_leaves_at_enter(self):
        quorum = self.enterContext(Quorum(BIN, size=1))
        broker = quorum.spawn(BIN / "readme_broker", quorum.endpoints)
        wait_for(lambda: [each for each in quorum.ctl("broker", "list")["brokers"] if not each["fenced"]], broker)
        quorum.ctl("topic", "create", "orders", "--wait", "applied")
        print(file=broker.popen.stdin, flush=True)
        self.assertEqual(broker.wait(), 0, broker)
        broker.expect("^1 topics$")
        self.assertTrue(quorum.ctl("broker", "list")["brokers"][0]["fenced"])

    def test_the_tool_in_cpp_reads_its_write_over_tls(self):
        quorum = self.enterContext(Quorum(BIN, size=1, secure=True))
        printed = run(BIN / "readme_tool", quorum.endpoints, quorum.certificates / "admin")
        for text in (" entries\n", "read 7d\n", "cached 7d\n"):
            self.assertIn(text, printed)


if __name__ == "__main__":
    unittest.main()
