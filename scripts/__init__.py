"""Development scripts, which are not distributed."""
