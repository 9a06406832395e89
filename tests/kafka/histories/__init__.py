"""Seeded histories that history_test.py plays against KRaft and Kvorum."""
