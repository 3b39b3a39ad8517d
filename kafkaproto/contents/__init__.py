"""Expands the content of byte fields: record batches, their records, and messages that are embedded in messages.

``expand_nested`` adds this content to an explanation. The module ``expand`` knows the content of each field,
``batches`` reads record batches, and ``messages`` reads embedded messages. ``bare_batches`` explains batches that are
not part of a message, and ``metadata_detection`` decides whether such batches are cluster metadata.
``batch_errors`` finds an invalid batch in a message. ``stored_messages`` explains a single message with its version or
type prefix.

In a group of protocol type ``consumer``, subscriptions and assignments are read as Kafka reads them: a later version as
the highest known one, and with trailing bytes ignored. If the protocol type is unknown, only an exact match is
expanded.
"""

from __future__ import annotations

from kafkaproto.contents.expand import expand_nested

__all__ = ["expand_nested"]
