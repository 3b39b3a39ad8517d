"""The types that the steps share: the account of a run, its traces, its differences and its missing records."""
