"""Tells which errors of the client are worth waiting out."""

from __future__ import annotations

from kafkaproto.client.errors import AuthenticationError, ClientError, DeadlineError
from kafkaproto.client.router import is_retriable


def is_transient(error: ClientError) -> bool:
    """Return whether the error may go away by itself, for example once a leader is elected."""
    return isinstance(error, DeadlineError) or is_retriable(error)


def is_worth_waiting(error: ClientError) -> bool:
    """Return whether a wait goes on after the error.

    An outage of the KDC or the OAuth provider is not `is_transient`, because it is no sign that a node is down.
    """
    return is_transient(error) or (isinstance(error, AuthenticationError) and error.is_outage)
