"""Captures of real programs, for everything that reads packets."""

import gzip
from pathlib import Path


def load_capture(name: str) -> bytes:
    """Return the bytes of a capture in this directory, such as ``programs.pcap``."""
    return gzip.decompress((Path(__file__).parent / f"{name}.gz").read_bytes())
