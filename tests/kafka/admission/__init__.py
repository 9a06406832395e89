"""Certificates, clients and controllers for the tests of admission rules."""
