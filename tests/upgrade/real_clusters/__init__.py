"""Upgrades of real clusters by the plan of ``kafka-upgrade``: ``make long NAME=upgrade-test``."""
