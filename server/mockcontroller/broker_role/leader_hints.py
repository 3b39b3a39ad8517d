"""Which errors of a partition come with its current leader and that leader's address (KIP-951)."""

from __future__ import annotations

from collections.abc import Mapping

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode

_LEADER_ERRORS = (ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.FENCED_LEADER_EPOCH)
_HINTED_ERRORS: Mapping[int, tuple[int, tuple[ErrorCode, ...]]] = {
    ApiKey.PRODUCE: (10, (ErrorCode.NOT_LEADER_OR_FOLLOWER,)),
    # Fetch has the leader's field from version 12 on, but before 16 only controllers set it.
    ApiKey.FETCH: (16, _LEADER_ERRORS),
    ApiKey.SHARE_FETCH: (0, _LEADER_ERRORS),
    ApiKey.SHARE_ACKNOWLEDGE: (0, _LEADER_ERRORS),
}
"""The first version with hints, and the errors that have one, by API key."""


def has_leader_hint(api_key: int, version: int, code: int) -> bool:
    """Whether a broker names the current leader beside this error of a partition."""
    first_version, codes = _HINTED_ERRORS.get(api_key, (0, ()))
    return version >= first_version and code in codes
