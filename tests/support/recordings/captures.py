"""Captures of real programs, for everything that reads packets."""

import gzip

from tests.support.paths import GOLDEN


def load_capture(name: str) -> bytes:
    """Return the bytes of a capture in this directory, such as ``programs.pcap``."""
    return gzip.decompress((GOLDEN / "captures" / f"{name}.gz").read_bytes())
