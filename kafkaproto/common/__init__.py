"""The small helpers that several packages use. None of them knows a message."""
