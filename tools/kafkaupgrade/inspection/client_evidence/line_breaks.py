"""Undoes the line breaks that a container runtime, a journal or a terminal has put into a long line."""

from __future__ import annotations

import re

_DOCKER_JOINT = re.compile(rb'","stream":"std(?:out|err)"[^\n]{0,500}\n\{"log":"')
"""Docker's json-file splits lines at 16 KiB."""
_PREFIXED_JOINT = re.compile(
    rb"\n(?:\S{1,40} std(?:out|err) [PF] "  # Kubernetes' runtimes split at 16 KiB too,
    rb'|[^\n{"]{1,200}\[\d+\]: '  # and journald at 48 KiB.
    rb"|[\w.-]{1,80}+ +\| |[\d-]{10}T[\d:.]{8,18}Z )?"  # Compose and --timestamps give each line a prefix.
)


def join_lines(text: bytes) -> bytes:
    """Return the text as one line, without what a runtime has written around its parts."""
    if b"\n" not in text:
        return text
    return _PREFIXED_JOINT.sub(b"", _DOCKER_JOINT.sub(b"", text))


def compile_phrase(phrase: bytes) -> re.Pattern[bytes]:
    """Match a phrase with a break at any place. The search is fast if its first letter is rare."""
    joint = b"(?:%s|%s|)" % (_DOCKER_JOINT.pattern, _PREFIXED_JOINT.pattern)
    # A copy from a terminal lacks a space at the end of a line.
    characters = [b" ?" if character == " " else re.escape(character).encode() for character in phrase.decode()]
    return re.compile(joint.join(characters))
