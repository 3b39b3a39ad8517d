"""Python imports this at each start while the tests run sanitized: the codec in C is the build with the sanitizers."""

from __future__ import annotations

import os
import sys
from collections.abc import Sequence
from importlib.machinery import ModuleSpec
from importlib.util import spec_from_file_location
from types import ModuleType


class _Sanitized:
    """The first finder on the import path."""

    @staticmethod
    def find_spec(name: str, path: Sequence[str] | None = None, target: ModuleType | None = None) -> ModuleSpec | None:
        if name != "kafkaproto.native._native":
            return None
        return spec_from_file_location(name, os.environ["KAFKAPROTO_SANITIZED"])


sys.meta_path.insert(0, _Sanitized)
