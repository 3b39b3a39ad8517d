"""What the last event of a run says: the cause, how to go on, and how to roll back."""
