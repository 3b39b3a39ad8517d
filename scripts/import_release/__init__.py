"""Imports the message definitions and facts of a Kafka release from its jars, and reports what changed.

Only interface facts are imported: message names, types, versions, tags and defaults; API keys, ranges and listeners;
metadata versions; features; error codes; configs. Comments, descriptions and license headers are not. The ``about``
texts in ``schemas/`` are this project's own and survive an import.
"""
