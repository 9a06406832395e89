#!/usr/bin/env python3
"""Tests the Python library's store API where the sorted map cannot: bad input, asyncio and outages.

Usage: python_store_test.py BIN_DIR
"""
import asyncio
import sys
import unittest
from pathlib import Path

from harness import CALL_TIMEOUT_S, TOP, Quorum

sys.path.insert(0, str(TOP / "client/python"))
import kvorum  # noqa: E402
from kvorum import v1  # noqa: E402

BIN = Path(sys.argv.pop(1))


class RealTest(unittest.TestCase):
    def test_bad_input_changes_nothing(self):
        client = self.enterContext(kvorum.Client(self.enterContext(Quorum(BIN, size=1)).endpoints))
        client.put("a", "1")
        for ttl in (0, -1, float("nan"), float("inf")):
            self.assertRaisesRegex(ValueError, "ttl is", client.put, "a", "2", ttl=ttl)
        self.assertRaisesRegex(ValueError, "every entry", client.delete_range)
        self.assertRaisesRegex(ValueError, "limit is", client.scan, limit=0)
        self.assertRaisesRegex(TypeError, "list of keys", client.get_many, "abc")
        self.assertRaisesRegex(ValueError, "is empty", client.watch_batches, "", since=v1.Position())
        self.assertRaisesRegex(kvorum.CallError, "INVALID_REQUEST", client.transaction().commit)
        found = client.get_many(["a", "missing", ""])
        self.assertEqual({key: entry.text for key, entry in found.entries.items()}, {"a": "1"})
        self.assertEqual({key: error.reason for key, error in found.errors.items()}, {"": "INVALID_KEY"})

    def test_with_asyncio(self):
        async def use(endpoints):
            async with kvorum.AsyncClient(endpoints) as client:
                page = await client.scan("a")
                await client.transaction().require_unchanged(page).put("a", "1", ttl=3599.5).commit()
                async for batch in client.watch_batches("a", since=page.position):
                    return batch.events[0].entry.text, (await client.stat("a")).expires_in

        text, expires_in = asyncio.run(use(self.enterContext(Quorum(BIN, size=1)).endpoints))
        self.assertEqual(text, "1")
        self.assertIn(expires_in, range(3000, 3602))

    def test_a_watch_starts_without_a_leader_and_has_the_own_write(self):
        quorum = self.enterContext(Quorum(BIN))
        client = self.enterContext(kvorum.Client(quorum.endpoints, timeout=CALL_TIMEOUT_S))
        client.put("a", "1")
        with client.watch_batches("a") as batches:
            self.assertFalse(next(batches).may_be_stale)
        survivor = quorum.leader() % 3 + 1
        client.get_entry(v1.GetEntryRequest(key="a"), endpoint=quorum.addresses[survivor])
        for node in quorum.nodes.keys() - {survivor}:
            quorum.nodes[node].kill()
        with self.assertLogs("kvorum") as logs, client.watch("a") as events:
            self.assertEqual(next(events).text, "1")
        self.assertIn("no leader is reachable", "".join(logs.output))
        with self.assertLogs("kvorum"), client.watch_batches("a") as batches:
            self.assertTrue(next(batches).may_be_stale)


if __name__ == "__main__":
    unittest.main()
