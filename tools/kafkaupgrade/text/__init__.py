"""The text that all stages write: phrases, cautions and the layout of a report."""
