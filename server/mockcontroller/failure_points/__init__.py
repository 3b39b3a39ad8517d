"""Tries what a client makes of faults: a command or a function meets each of them at each of its requests."""
