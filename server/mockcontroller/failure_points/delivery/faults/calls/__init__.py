"""The faults at the calls to ``--dependency`` and ``--output-http``."""
