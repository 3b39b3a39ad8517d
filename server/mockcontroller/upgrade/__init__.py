"""Upgrade reports: what blocks an upgrade, and the steps that complete it."""
