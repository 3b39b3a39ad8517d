"""The options that select the applications of a long test, and the directory for their files."""

from __future__ import annotations

import argparse
import re
from collections.abc import Sequence
from pathlib import Path
from typing import Protocol, TypeVar


class _Named(Protocol):
    @property
    def name(self) -> str: ...


_NamedT = TypeVar("_NamedT", bound=_Named)


def parse_selection(
    parser: argparse.ArgumentParser, default_directory: Path, applications: Sequence[_NamedT]
) -> tuple[argparse.Namespace, list[_NamedT]]:
    """Add ``--directory`` and ``--only`` to a parser, and return the parsed options and the selected applications."""
    parser.add_argument("--directory", type=Path, default=default_directory, help="for programs and results")
    parser.add_argument("--only", metavar="REGEX", default="", help="run only the applications whose names match")
    options = parser.parse_args()
    try:
        selected = [application for application in applications if re.search(options.only, application.name)]
    except re.error as error:
        parser.error(f"--only: invalid regular expression: {error}")
    if not selected:
        parser.error(f"--only: matches none of {', '.join(application.name for application in applications)}")
    return options, selected
