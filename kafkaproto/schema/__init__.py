"""Reads and checks Kafka's message definitions, which are JSON with comments.

They come with this package, or from a directory or a Kafka jar.
"""
