"""Quorum membership: voter changes, Raft responses and decommissioning."""
