#!/usr/bin/env python3
"""Checks that a result of KRaft is kept only while other runs agree with it."""
import os
import tempfile
import unittest
from unittest import mock

from reference import Reference


class ReferenceTest(unittest.TestCase):
    def setUp(self):
        self.enterContext(mock.patch.dict(os.environ, XDG_CACHE_HOME=self.enterContext(tempfile.TemporaryDirectory())))

    def check(self, kvorum, kraft_runs, **options):
        """Fails unless KRaft runs exactly once for each of `kraft_runs`. Returns the kinds of complaints."""
        reference = Reference("key", lambda: {"scenario": kraft_runs.pop(0)}, lambda result: result)
        complaints = reference.check(lambda kraft: ["DIFFERENT"] * (kraft["scenario"] != kvorum), **options)
        self.assertEqual(kraft_runs, [])
        return [complaint.split()[0] for complaint in complaints]

    def test_a_result_that_kvorum_confirms_is_reused(self):
        self.assertEqual(self.check("ok", ["ok"]), [])
        self.assertEqual(self.check("ok", []), [])

    def test_a_real_difference_fails(self):
        self.assertEqual(self.check("wrong", ["ok", "ok"]), ["DIFFERENT"])
        self.assertEqual(self.check("ok", []), [])

    def test_a_contradicted_result_is_not_stored(self):
        self.assertEqual(self.check("ok", ["stale", "ok"]), ["UNSTABLE"])
        self.assertEqual(self.check("ok", ["ok"]), [])

    def test_a_stored_result_is_dropped_when_kraft_contradicts_it(self):
        self.assertEqual(self.check("stale", ["stale"]), [])
        self.assertEqual(self.check("ok", ["ok"]), ["UNSTABLE"])
        self.assertEqual(self.check("ok", ["ok"]), [])

    def test_a_partial_comparison_confirms_nothing(self):
        self.assertEqual(self.check("ok", ["ok", "other"], is_complete=False), ["UNSTABLE"])


if __name__ == "__main__":
    unittest.main()
