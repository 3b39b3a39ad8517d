"""The task that owns the log: it dispatches requests, commits records and takes part in elections."""
