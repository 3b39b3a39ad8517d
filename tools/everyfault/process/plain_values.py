"""Tells plain words, numbers, paths and addresses from *opaque* values, which may be secrets."""

from __future__ import annotations

import os
import re
import shutil

# Such as `orders`, `OrderService`, `v2` or `DLT`. A longer run of letters is more likely a password than a word.
_LOWER_WORD = r"(?:[a-z\d]{1,3}|[A-Z]{1,3}|\d{1,8}|[a-z]{1,14}+|[a-z]{0,14}+(?>[A-Z][a-z]{2,14})++)"
_UPPER_WORD = r"(?:[A-Z\d]{1,3}|\d{1,8}|[A-Z]{1,14}+)"
_VARIABLE = r"\$?\{[\w:]+\}|\$[A-Z_]+"
# Words of one case that are joined by punctuation, such as `--from-beginning`, `build/libs` or `SCRAM-SHA-256`
_WORDS = "|".join(
    rf"[-/]{{0,2}}(?:{word}|{_VARIABLE})(?>[-_./, ]++(?:{word}|{_VARIABLE})(?![^-_./, ]))*+/?"
    for word in (_LOWER_WORD, _UPPER_WORD)
)
_NUMBER = r"[-+]?\d[\d.,:]{0,14}[a-zA-Z]{0,3}"
_HOST_AND_PORT = r"(?:[\w.-]+|\[[\da-f:]+\]):\d{1,5}"
_ADDRESS = rf"(?:\w+://)?{_HOST_AND_PORT}(?:,{_HOST_AND_PORT})*"
_FILE_OR_HOST_NAME = r"[\w./-]+\.[a-z]{1,10}"
_WORDS_OR_NUMBER = re.compile(f"{_WORDS}|{_NUMBER}")
_LOCATION = re.compile(f"{_ADDRESS}|{_FILE_OR_HOST_NAME}")


def is_plain(value: str) -> bool:
    """Whether the value consists of ordinary words, or is a number, a path or an address."""
    return _WORDS_OR_NUMBER.fullmatch(value) is not None or is_location(value)


def is_location(value: str) -> bool:
    """Whether the value is an address, a file name, a program on PATH, or a name in a directory other than the root."""
    directory = os.path.dirname(value).rstrip("/")  # noqa: PTH120 - Path raises for a name that is too long
    exists = os.path.exists(value) or os.path.isdir(directory)  # noqa: PTH110, PTH112
    return exists or _LOCATION.fullmatch(value) is not None or shutil.which(value) is not None
