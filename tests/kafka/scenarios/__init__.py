"""The scenarios of admin_test.py. Each module has a function that yields its scenarios.

Brokers 1 and 2 run, broker 3 is registered and fenced, and broker 7 does not exist.
"""
