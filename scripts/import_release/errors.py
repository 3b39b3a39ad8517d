"""The error of a failed import."""

from __future__ import annotations


class ImportReleaseError(Exception):
    """A release cannot be imported. The message is meant for the user, and may have several lines."""
