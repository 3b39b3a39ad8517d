"""A node's state: its images, its quorum and its broker sessions."""
