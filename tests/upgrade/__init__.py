"""Upgrades of real clusters by the plan of ``explain-upgrade``: ``make upgrade-test``."""
