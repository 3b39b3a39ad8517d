"""The verdicts of ``every-fault --service`` on services with a database, an HTTP API or callers."""
