"""The notices by which a report mentions Kafka's upgrade notes to the clusters that they can affect.

``table`` has the notices, ``notice`` evaluates one, and the other modules find what it affects.
``scripts/upgrade_notes.toml`` lists every note, including those that need no notice.
"""
