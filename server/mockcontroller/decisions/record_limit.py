"""The limit on the number of records that a real controller writes for one request."""

from kafkaproto.protocol.error_codes import ErrorCode

RECORDS_MAX = 10_000
TOO_MANY_RECORDS = (ErrorCode.POLICY_VIOLATION, f"one request may write at most {RECORDS_MAX} records")
"""The error code and message for a request that exceeds the limit."""
