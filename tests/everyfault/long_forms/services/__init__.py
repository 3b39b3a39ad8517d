"""The verdicts of ``every-fault --service`` on services that are written with common frameworks."""
