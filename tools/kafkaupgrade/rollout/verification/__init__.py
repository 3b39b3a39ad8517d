"""What a run verifies before and after a restart."""
