"""Reads and validates Kafka's message definitions, which are JSON with comments.

The definitions are bundled with this package, or are loaded from a directory or a Kafka jar.
"""
