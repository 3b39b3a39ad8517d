"""Runs the same history of failures and requests on a real quorum and on the mock, and compares the results."""
