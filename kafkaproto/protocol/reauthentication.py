"""The timing of SASL reauthentication (KIP-368), which clients and servers must agree on."""

MIN_INTERVAL_S = 1.0
"""The time after one reauthentication during which a server accepts no other on that connection."""
