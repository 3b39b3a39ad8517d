"""Reads the variables of an environment file, in the syntax that Docker Compose, systemd and a shell share.

Nothing is substituted or run: the environment of this process is not the node's.

``kafkaupgrade`` defines the term *inherent*.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from pathlib import Path

from kafkaupgrade.facts.unknown import Unknown

_LINE = re.compile(
    r"""
    [ \t]*+
    (?:
        # A blank line, a comment, or a `set` command such as `set -a`.
        (?: \# [^\n]*+ | set [ \t]++ [-+] [\w \t+-]*+ )?
    |
        # A variable, which may be exported.
        (?: (?: export | declare [ \t]++ -x ) [ \t]++ )?
        (?P<name> [A-Za-z_] [\w.-]*+ ) [ \t]*+
        (?: =
            (?:
                # A quoted value, which may span lines, and an optional trailing comment.
                [ \t]*+ (?: " (?P<double> (?> [^"\\] | \\. )*+ ) " | ' (?P<single> [^']*+ ) ' )
                [ \t;]*+ (?: \# [^\n]*+ )?
            |
                # An unquoted value, up to the end of the line.
                (?P<bare> [^\n]*+ )
            )
        )?
    |
        # Any other line.
        (?P<other> [^\n]++ )
    )
    (?: \n | \Z )
    """,
    re.VERBOSE | re.DOTALL | re.ASCII,
)
_ESCAPE = re.compile(r"""\\(?:(["\\$`])|\n)""")
"""Matches an escaped character or a line continuation in double quotes."""
_SUBSTITUTION = re.compile(r"\$[\w{($]|`")
"""Matches the start of a variable or command substitution."""
_TRAILING_COMMENT = re.compile(r"[ \t]#")
_SECOND_ASSIGNMENT = re.compile(r"[\s;]KAFKA_\w++=")
"""Matches another assignment on the same line."""


@dataclass(slots=True)
class Environment:
    """The contents of an environment file."""

    variables: dict[str, str | Unknown] = field(default_factory=dict, repr=False)
    not_understood: list[Unknown] = field(default_factory=list)
    """The lines that may set variables in another way, such as ``source FILE``."""


def parse_environment(path: Path, text: str) -> Environment:
    """Parse the text of an environment file, in which the last assignment of a variable wins.

    ``path`` is not opened, and appears only in the reasons of unknown values.
    """
    environment = Environment()
    line_number = 1
    for line in _LINE.finditer(text):
        name = line["name"]
        if line["other"] or _SECOND_ASSIGNMENT.search(line["bare"] or ""):
            environment.not_understood.append(Unknown(f"line {line_number} of {path} is not one NAME=VALUE"))
        if name is not None:
            subject = f"{name} in {path}"
            value = _read_value(subject, line)
            if value is None:
                inherited = Unknown(f"{subject} takes its value from the node's environment", inherent=True)
                environment.variables.setdefault(name, inherited)
            else:
                environment.variables[name] = value
        line_number += line.group().count("\n")
    return environment


def _read_value(subject: str, line: re.Match[str]) -> str | Unknown | None:
    """Return the value that a line assigns, or ``None`` if the line has a name without ``=``.

    ``subject`` names the variable in the reason of an unknown value.
    """
    if line["single"] is not None:
        return line["single"]

    substituted = Unknown(f"{subject} has a substitution, which only the node can resolve", inherent=True)
    if line["double"] is not None:
        # An escaped dollar sign or backtick does not start a substitution.
        without_escapes = _ESCAPE.sub(" ", line["double"])
        if _SUBSTITUTION.search(without_escapes):
            return substituted
        return _ESCAPE.sub(r"\1", line["double"])

    if line["bare"] is None:
        return None
    value = _TRAILING_COMMENT.split(line["bare"], maxsplit=1)[0].strip()
    if _SUBSTITUTION.search(value):
        return substituted
    if value.startswith(("'", '"')):
        return Unknown(f"{subject} has a quote that does not enclose the whole value")
    if value.endswith("\\") or _SECOND_ASSIGNMENT.search(value):
        return Unknown(f"{subject} is not a single value on one line")
    return value
