"""Fits prose to a terminal, which would otherwise break it inside words.

Output to a pipe or file never depends on a terminal, since scripts read it.
"""

from __future__ import annotations

import argparse
import os
import sys
from typing import NoReturn, TextIO

from kafkaproto.tools.arguments import OneLineParser
from kafkaproto.tools.output_format import one_line
from kafkaupgrade.text.document import WIDTH, wrap_paragraph


def measure_width(stream: TextIO | None) -> int | None:
    """Return the column at which prose wraps, or ``None`` unless the stream is a terminal that reports its size."""
    if stream is None:
        return None
    try:
        columns = os.get_terminal_size(stream.fileno()).columns
    except (OSError, ValueError):
        return None
    return min(columns, WIDTH) or None


def fit_paragraph(text: str, stream: TextIO | None) -> str:
    """Return the text wrapped for a terminal, or unchanged for another stream."""
    width = measure_width(stream)
    if width is None:
        return text
    return "\n".join(wrap_paragraph(text.replace("\n", " "), width))


def print_message(program: str, text: str) -> None:
    """Print an error or a notice on stderr. It is one line, except on a terminal."""
    print(fit_paragraph(f"{program}: {one_line(text)}", sys.stderr), file=sys.stderr)


class _HelpFormatter(argparse.RawDescriptionHelpFormatter):
    def __init__(self, prog: str) -> None:
        super().__init__(prog, width=measure_width(sys.stdout))

    def add_text(self, text: str | None) -> None:
        if text is not None:
            text = "\n\n".join(map(_fit_help_paragraph, text.split("\n\n")))
        super().add_text(text)


def _fit_help_paragraph(paragraph: str) -> str:
    has_commands = paragraph.startswith(" ")
    return paragraph if has_commands else fit_paragraph(paragraph, sys.stdout)


class WrappingParser(OneLineParser):
    """A parser whose help and errors fit a terminal."""

    def __init__(self, **options: object) -> None:
        super().__init__(formatter_class=_HelpFormatter, **options)

    def exit(self, status: int = 0, message: str | None = None) -> NoReturn:
        """Print the message on stderr, and exit."""
        if message:
            message = fit_paragraph(message.removesuffix("\n"), sys.stderr) + "\n"
        super().exit(status, message)
