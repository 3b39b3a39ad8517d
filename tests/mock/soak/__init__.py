"""Soak tests. Their long forms are make targets, and their short forms run with pytest."""
