"""The title of a report. It names the program and its script file, since any other argument may be a secret."""

from __future__ import annotations

import os
import shutil
from collections.abc import Sequence
from pathlib import PurePath

_SCRIPT_SUFFIXES = (".py", ".js", ".mjs", ".cjs", ".ts", ".sh", ".rb", ".php", ".java", ".jar", ".kts", ".go", ".dll")


def name_program(command: Sequence[str]) -> str:
    """Return the base names of the program and of its script file, such as ``python relay.py``."""
    program, *arguments = command
    if PurePath(program).name == "env":
        program = next(filter(shutil.which, arguments), program)
    is_file = os.path.isfile
    scripts = [word for word in arguments if word != program and word.endswith(_SCRIPT_SUFFIXES) and is_file(word)]
    return " ".join(PurePath(word).name for word in (program, *scripts[:1]))
