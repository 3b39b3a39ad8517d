"""Feature updates: validation and records."""
