"""Import a Kafka release: its message definitions and its facts, from its own jars, and say what changed.

Only interface facts are imported: message names, types, versions, tags and defaults; API keys, ranges and listeners;
metadata versions; features; error codes. Comments, descriptions and license headers are not. The ``about`` texts in
``schemas/`` are this project's own and survive an import.
"""
