"""The C codec, documented in ``native.h``.

It is used wherever it was built, unless the environment variable ``KAFKAPROTO_PURE`` is set. Without it, the compiled
Python code does the same, but takes several times as long.
"""

from __future__ import annotations

import os


def is_unwanted() -> bool:
    """Whether the environment selects the pure Python codec. The build checks this too."""
    return os.environ.get("KAFKAPROTO_PURE", "0") not in {"", "0"}


def _is_available() -> bool:
    if is_unwanted():
        return False
    try:
        from kafkaproto.backends.native import _native  # noqa: F401 - the rest of the package imports it
    except ImportError:
        return False
    return True


backend = "native" if _is_available() else "pure"
"""Which of the two codecs reads and writes messages."""
