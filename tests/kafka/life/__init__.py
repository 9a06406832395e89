"""The parts of life_test.py."""
