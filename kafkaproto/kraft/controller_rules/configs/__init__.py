"""Validates config values, and audits all of them before metadata.version changes."""
