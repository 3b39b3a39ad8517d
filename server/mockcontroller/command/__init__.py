"""The command-line programs ``mock-controller``, ``mock-broker`` and ``real-kafka``."""
