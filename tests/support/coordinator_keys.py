"""Encodes the keys of coordinator records, which the product only reads."""


def encode_coordinator_key(codec, message):
    """Return the record's type, followed by the key in its only version."""
    return message.schema().api_key.to_bytes(2) + codec.encode(message, 0)
