"""The annotated view of a message's bytes: the field of each byte, and the location and cause of any error.

``SchemaSet.explain``, ``explain_request`` and ``explain_response`` build it from the message's layout.
Secrets are hidden by default.
"""

from __future__ import annotations

from kafkaproto.explanation.rows import Explanation, Kind, Row

__all__ = ["Explanation", "Kind", "Row"]
