"""Parses lists of numbers, as programs print them and as source code declares them.

An entry is a decimal number, or a hex number with ``0x``. Each entry gives one byte, or an error.

Decimals alone need brackets and no leading zeros, since they would look like hex. A list of decimals is rejected beside
any other number, such as a timestamp or gdb's ``$1``, since that number may be the bytes.
"""

from __future__ import annotations

import re

from kafkaproto.captures.dump_errors import DumpError, quote_entry

_NUMBER = r"(?:\(byte\)\s*+)?-?(?:0[xX][0-9a-fA-F]++|[0-9]++)"
_CALL_WITH_STRING = r"""(?<=\w)\([^\s,()]++,\s*+(?=b?"|b'|\[\{)"""
"""The start of a call whose second argument has a string, as in ``write(3, "…", 5)``. Its arguments are not a list."""
_CALL_BEFORE_STRING = re.compile(_CALL_WITH_STRING)
_NUMBERS_START = re.compile(rf"(?!{_CALL_WITH_STRING})[\[{{(](?=\s*+{_NUMBER}(?:\s*+,|\s++{_NUMBER}[\s,\]}})]))")
"""A bracket before several numbers. That excludes an array's size, and a date in a log line."""
_LIST_START = re.compile(rf"{_NUMBERS_START.pattern}|=\s*+\{{|\A[\[{{](?=[^\[\]{{}}]*+[\]}}]\Z)")
"""Whatever their entries, an initializer is a list too, and so are brackets around the whole text."""
_LIST_ENDS = {"[": re.compile(r"\]"), "{": re.compile(r"\}"), "(": re.compile(r"(?<!\(byte)(?<!\.toByte\()\)")}
_WIRESHARK_DECLARATION = re.compile(r"\bchar (?:peer\d++_|pkt)\d++\[\d*+\] = \Z")

_ENTRY = re.compile(r"(?:\(byte\)\s*+)?([^\s,]++)")
"""Captures an entry without Java's cast, which it needs above 127."""
_KOTLIN_CAST = ".toByte()"
_UNPREFIXED_HEX = re.compile(r"(?=0|[0-9]*+[a-fA-F])[0-9a-fA-F]++")
PREFIXED_BYTE = re.compile(r"\b0[xX][0-9a-fA-F]{1,2}\b")
_BYTE_OUTSIDE = re.compile(rf"{PREFIXED_BYTE.pattern}|\\\S++")
_NUMBER_OUTSIDE = re.compile(r"(?<![\w\[])(?<!; )[0-9]\w*+|\\\S++")
"""An escape, or a number that is neither part of a name nor the size of an array."""
_OPERAND_BEFORE = re.compile(r"(?<![^\s,+*\[{(])(?P<entry>-?[0-9]\w*+\s*+,|[^\s,+*\[{(]++\s*+[+*])\s*+(?>\w*+[(!])?\Z")
_OPERAND_AFTER = re.compile(r"[\s)]*+(?P<entry>(?:[+*]\s*+|,\s*+(?=-?[0-9])(?![0-9]++ [A-Za-z]))[^\s,)\]}]++|\.\.\.)")
"""An operand, a further entry, or a sign of truncation. A number before a word is a count, as in ``, 2 bytes``."""

_BYTES_BY_ENTRY = {
    entry: number & 0xFF
    # Java's bytes are signed, and Go's are unsigned.
    for number in range(-128, 256)
    for entry in (str(number), f"{number:#x}", f"{'-' if number < 0 else ''}0x{abs(number):02x}")
}
"""A decimal with a leading zero is missing, since it may be octal, or hex without its prefix."""


def find_list_start(text: str) -> int | None:
    """Return the position of the bracket that opens the first list of several numbers, if there is one."""
    match = _NUMBERS_START.search(text)
    return None if match is None else match.start()


def is_argument(text: str, position: int) -> bool:
    """Return whether the string at the position is the second argument of a call, as ``strace`` prints it."""
    return any(call.end() == position for call in _CALL_BEFORE_STRING.finditer(text))


def read_bracketed_lists(text: str) -> bytes | None:
    """Return the bytes of a list in brackets, or ``None`` if the text has none. Raises ``DumpError``.

    A declaration or a log line may surround the list. Only the C arrays that Wireshark exports, one for each packet,
    are joined. Other lists may be different messages.
    """
    data = bytearray()
    position = 0
    # Unlike a list in hex, one of decimals may be any value of a log line, beside bytes in another form.
    stray_pattern = _BYTE_OUTSIDE
    is_export = True
    while opening := _LIST_START.search(text, position):
        start = opening.end()
        beginning = quote_entry(text[start - 1 : start + 8])
        closing = _LIST_ENDS[text[start - 1]].search(text, start)
        if closing is None:
            raise DumpError(f"the list that begins with {beginning} is not closed")

        data += read_entries(text[start : closing.start()], hex_advice="; for hex without 0x, remove the brackets")
        if PREFIXED_BYTE.search(text, start, closing.start()) is None:
            stray_pattern = _NUMBER_OUTSIDE
        before = text[position : start - 1]
        is_export = is_export and _WIRESHARK_DECLARATION.search(before) is not None
        if position and not is_export:
            raise DumpError(f"a second list begins with {beginning}; paste only one")
        reject_operands(before=before, after=text, after_start=closing.end())
        _reject_stray(stray_pattern, before)
        position = closing.end()

    if not position:
        return None
    _reject_stray(stray_pattern, text[position:])
    return bytes(data)


def _reject_stray(pattern: re.Pattern[str], outside: str) -> None:
    stray = pattern.search(outside)
    if stray is not None:
        raise DumpError(f"{quote_entry(stray[0])} is outside the brackets; paste only the list")


def reject_operands(*, before: str, after: str, after_start: int = 0) -> None:
    """Raise ``DumpError`` if the text around a value shows that it is only a part, as in ``[0, 1] + [0] * 4``."""
    operand = _OPERAND_BEFORE.search(before) or _OPERAND_AFTER.match(after, after_start)
    if operand is not None:
        raise DumpError(
            f"cannot read {quote_entry(operand['entry'])} beside the bytes; paste only the bytes, as one value"
        )


def read_entries(text: str, *, hex_advice: str = "") -> bytes:
    """Return the bytes of a list without its brackets.

    Raises ``DumpError``, which ends with ``hex_advice`` if the invalid entry looks like hex without a prefix.
    """
    data = bytearray()
    for entry in _ENTRY.finditer(text):
        byte = _BYTES_BY_ENTRY.get(entry[1].removesuffix(_KOTLIN_CAST).lower())
        if byte is None:
            advice = hex_advice if _UNPREFIXED_HEX.fullmatch(entry[1]) else ""
            raise DumpError(
                f"invalid byte {quote_entry(entry[1])} after {len(data)} bytes of the list: "
                f"expected -128 to 255 without leading zeros, or 0x00 to 0xff{advice}"
            )
        data.append(byte)
    return bytes(data)
