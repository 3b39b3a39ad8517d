"""Puts the verdicts into words: results, causes, timelines, warnings and the coverage."""
