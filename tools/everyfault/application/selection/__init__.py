"""Chooses the cases of a trial from the runs without faults."""
