"""The text that all stages write: phrases, advice, command lines and the layout of a report."""
