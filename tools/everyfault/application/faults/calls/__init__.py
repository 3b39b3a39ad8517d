"""The faults at dependency calls: the application's round trips to ``--dependency`` and ``--output-http``."""
