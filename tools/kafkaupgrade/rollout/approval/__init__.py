"""What the operator approves and accepts, and whether a later plan stays within that."""
