"""Assembles listeners and controllers into a mock node, and nodes into a quorum."""
