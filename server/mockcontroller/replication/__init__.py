"""Replication to remote nodes: followers, waiting fetches and snapshots."""
