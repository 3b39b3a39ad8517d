"""The syntax of OAuth bearer tokens, for clients and servers."""

from typing import Final

TOKEN_PATTERN: Final = r"[-A-Za-z0-9._~+/]+=*"
"""A bearer token (RFC 6750), as Kafka accepts it."""
