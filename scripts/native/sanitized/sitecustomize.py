"""Redirects the import of the C codec to its sanitized build, in every Python process that the tests start."""

from __future__ import annotations

import os
import sys
from collections.abc import Sequence
from importlib.machinery import ModuleSpec
from importlib.util import spec_from_file_location
from types import ModuleType


class _SanitizedCodecFinder:
    """Finds the sanitized build at the path in ``$KAFKAPROTO_SANITIZED``, and leaves other modules alone."""

    @staticmethod
    def find_spec(name: str, path: Sequence[str] | None = None, target: ModuleType | None = None) -> ModuleSpec | None:
        if name != "kafkaproto.backends.native._native":
            return None
        return spec_from_file_location(name, os.environ["KAFKAPROTO_SANITIZED"])


sys.meta_path.insert(0, _SanitizedCodecFinder)
