"""Size limits for message definitions.

Definitions may come from untrusted sources. These limits keep the time and memory needed to read them proportional to
their size. Each limit is many times larger than the definitions of Kafka 4.0 to 4.4 need.
"""

from __future__ import annotations

MAX_CHARACTERS = 1024 * 1024
"""The maximum length of one definition, which is held in memory whole. Kafka's longest has 13,220 characters."""

MAX_NAME = 255
"""The maximum length of a name or string default, which is Java's limit for class names. Kafka's longest has 45."""

MAX_DEPTH = 32
"""The maximum nesting depth of structs. Each level takes a nested call, which Python limits. Kafka's deepest is 6."""

MAX_FIELDS = 5_000
"""The maximum number of fields in a message.

A struct is counted at each use, as in the compiled code. Kafka's largest message has 100 fields.
"""

MAX_SOURCE_CHARACTERS = 16 * 1024 * 1024
"""The maximum total length of the definitions from one source.

A jar of 1 MB can unpack to 1 GB. Kafka's definitions have 0.7 million characters.
"""

MAX_SOURCE_FIELDS = 200_000
"""The maximum total number of fields from one source, counted once per version. A Kafka release has 7,362."""

MAX_TAG = 2**31 - 2
"""The highest tag that Kafka writes. It keeps tags in a signed int, and uses the highest one as an end mark."""
