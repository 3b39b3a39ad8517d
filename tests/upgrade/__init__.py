"""``kafka-upgrade``."""
