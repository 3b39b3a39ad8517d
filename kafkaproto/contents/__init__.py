"""Opens what fields hold as mere bytes: record batches, the records in them, and messages within messages.

``expand_nested`` puts that into an explanation. ``expand`` knows which fields hold what, ``batches`` reads record
batches, and ``messages`` reads the messages. ``bare_batches`` explains batches without a message around them,
and ``metadata_detection`` decides whether those are cluster metadata.
"""

from __future__ import annotations

from kafkaproto.contents.expand import expand_nested

opened = expand_nested  # its released name

__all__ = ["expand_nested", "opened"]
