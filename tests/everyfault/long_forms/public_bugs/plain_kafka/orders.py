"""The value of an order, in the formats that the services read. Padding makes an order larger by that many bytes."""

from __future__ import annotations

import json

from kafkaproto.layout.varints import write_varint

_AMOUNT = 100
_AVRO_HEADER = b"\0\0\0\0\1"
"""The magic byte, and the id of the schema in ``schema_registry.py``."""


def encode_json(order_id: str, padding: int) -> bytes:
    """Return an order in JSON."""
    return json.dumps({"id": order_id + " " * padding, "amount": _AMOUNT}).encode()


def encode_avro(order_id: str, padding: int) -> bytes:
    """Return an order in Avro, which writes a positive integer as the varint of its double."""
    padded_id = order_id.encode() + b" " * padding
    return _AVRO_HEADER + write_varint(2 * len(padded_id)) + padded_id + write_varint(2 * _AMOUNT)
