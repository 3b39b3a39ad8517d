"""Limits for message definitions.

Definitions may come from anywhere. With these limits, reading them takes time and memory in proportion to their size.
Each limit is many times what the definitions of Kafka 4.0 to 4.4 need.
"""

from __future__ import annotations

MAX_CHARACTERS = 1024 * 1024
"""Characters of one definition, which is in memory as a whole. Kafka's longest has 13,220."""

MAX_NAME = 255
"""Characters of a name or string default: Java's limit for class names. Kafka's longest has 45."""

MAX_DEPTH = 32
"""How deep structs may be within structs. Each level takes a nested call, which Python limits. Kafka has 6."""

MAX_FIELDS = 5_000
"""Fields of a message, counting a struct at each use as the compiled code does. Kafka's largest has 100."""

MAX_SOURCE_CHARACTERS = 16 * 1024 * 1024
"""Characters of all definitions from one source. A jar of 1 MB can unpack to 1 GB. Kafka has 0.7 million."""

MAX_SOURCE_FIELDS = 200_000
"""Fields of all definitions from one source, counted per version. A Kafka release has 7,362."""
