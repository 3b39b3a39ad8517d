"""The arguments that select the entries of a long form, and the directory for their files."""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Protocol, TypeVar


class _Named(Protocol):
    @property
    def name(self) -> str: ...


_NamedT = TypeVar("_NamedT", bound=_Named)


def add_directory_option(parser: argparse.ArgumentParser, default: Path) -> None:
    """Add ``--directory`` to a parser."""
    parser.add_argument("--directory", type=Path, default=default, help="for programs and reports")


def parse_selection(
    parser: argparse.ArgumentParser, entries: Sequence[_NamedT]
) -> tuple[argparse.Namespace, list[_NamedT]]:
    """Add the names of entries to a parser's arguments, and return the parsed options and the selected entries."""
    names = [entry.name for entry in entries]
    listing = ", ".join(names)
    parser.add_argument("patterns", nargs="*", metavar="ENTRY", help=f"a name or shell pattern; default: {listing}")
    options = parser.parse_intermixed_args()
    for pattern in options.patterns:
        if not any(fnmatchcase(name, pattern) for name in names):
            parser.error(f"{pattern} matches none of {listing}")
    patterns = options.patterns or ["*"]
    return options, [entry for entry in entries if any(fnmatchcase(entry.name, pattern) for pattern in patterns)]
