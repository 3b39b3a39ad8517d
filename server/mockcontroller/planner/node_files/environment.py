"""Reads the variables of an environment file, as Docker Compose, systemd and a shell agree on them.

Nothing is substituted or run: the environment of this process is not the node's.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from pathlib import Path

from mockcontroller.upgrade.unknown import Unknown

_LINE = re.compile(
    r"""
    [ \t]*+
    (?: (?: \# [^\n]*+ | set [ \t]++ [-+] [\w \t+-]*+ )?
    |   (?: (?: export | declare [ \t]++ -x ) [ \t]++ )?
        (?P<name> [A-Za-z_] [\w.-]*+ ) [ \t]*+
        (?: = (?: [ \t]*+ (?: " (?P<double> (?: [^"\\] | \\. )*+ ) " | ' (?P<single> [^']*+ ) ' )
                  [ \t;]*+ (?: \# [^\n]*+ )?
              |   (?P<bare> [^\n]*+ ) ) )?
    |   (?P<other> [^\n]++ )
    )
    (?: \n | \Z )
    """,
    re.VERBOSE | re.DOTALL | re.ASCII,
)
_ESCAPE = re.compile(r"""\\(?:(["\\$`])|\n)""")
_SUBSTITUTION = re.compile(r"\$[\w{($]|`")
_COMMENT = re.compile(r"[ \t]#")
_FURTHER_VARIABLE = re.compile(r"[\s;]KAFKA_\w++=")


@dataclass(slots=True)
class Environment:
    """``not_understood`` has the lines that may set variables in another way, such as ``source FILE``."""

    variables: dict[str, str | Unknown] = field(default_factory=dict, repr=False)
    not_understood: list[Unknown] = field(default_factory=list)


def parse_environment(path: Path, text: str) -> Environment:
    """The last assignment of a variable wins. ``path`` is only named in reasons."""
    environment = Environment()
    line_number = 1
    for line in _LINE.finditer(text):
        name = line["name"]
        if line["other"] or _FURTHER_VARIABLE.search(line["bare"] or ""):
            environment.not_understood.append(Unknown(f"line {line_number} of {path} is not one NAME=VALUE"))
        if name is not None:
            subject = f"{name} in {path}"
            value = _read_value(subject, line)
            if value is None:
                inherited = Unknown(f"{subject} takes its value from the node's environment", inherent=True)
                environment.variables.setdefault(name, inherited)
            else:
                environment.variables[name] = value
        line_number += line[0].count("\n")
    return environment


def _read_value(subject: str, line: re.Match[str]) -> str | Unknown | None:
    """``None`` for a name without ``=``."""
    if line["single"] is not None:
        return line["single"]
    substituted = Unknown(f"{subject} has a substitution, which only the node can resolve", inherent=True)
    if line["double"] is not None:
        if _SUBSTITUTION.search(_ESCAPE.sub(" ", line["double"])):
            return substituted
        return _ESCAPE.sub(r"\1", line["double"])
    if line["bare"] is None:
        return None
    value = _COMMENT.split(line["bare"], maxsplit=1)[0].strip()
    if _SUBSTITUTION.search(value):
        return substituted
    if value.startswith(("'", '"')):
        return Unknown(f"{subject} has a quote that does not enclose the whole value")
    if value.endswith("\\") or _FURTHER_VARIABLE.search(value):
        return Unknown(f"{subject} is not a single value on one line")
    return value
