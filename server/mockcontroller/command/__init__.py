"""The command-line programs ``mock-controller``, ``mock-broker``, ``real-kafka`` and ``kafka-upgrade``."""
