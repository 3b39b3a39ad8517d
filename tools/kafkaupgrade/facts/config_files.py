"""The file that configures a node, and how a setting is written in it."""

from __future__ import annotations

import re
import shlex
from collections.abc import Mapping
from typing import NamedTuple

VARIABLE_PREFIX = "KAFKA_"
"""The images of Apache Kafka and Confluent read the variables with this prefix."""
BITNAMI_PREFIX = "KAFKA_CFG_"
VARIABLE_SEPARATORS = {"_": ".", "__": "_", "___": "-"}
"""The character of a config name that each run of underscores in a variable name encodes, except for Bitnami."""

_NEEDS_QUOTES = re.compile(r"""[\s"'`$\\;&|<>()#~]""")
"""Matches what a shell interprets in an assignment, where it expands no wildcards."""
_UTF_16_UNIT_BYTES = 2


class ConfigFile(NamedTuple):
    """A properties file or, if it has a ``variable_prefix``, an environment file."""

    path: str = "server.properties"
    variable_prefix: str = ""
    script_names: frozenset[str] = frozenset()
    """The configs that it omits, and that the start script of a container image is assumed to set."""

    def format_name(self, name: str) -> str:
        """Return the key that sets this config in the file."""
        if not self.variable_prefix:
            return name
        if self.variable_prefix == BITNAMI_PREFIX:
            return BITNAMI_PREFIX + name.upper().replace(".", "_")
        encoding = {ord(character): underscores for underscores, character in VARIABLE_SEPARATORS.items()}
        return self.variable_prefix + name.upper().translate(encoding)

    def format_setting(self, name: str, value: str) -> str:
        """Return the line that gives the config exactly this value."""
        if not self.variable_prefix:
            value = "".join(map(_escape_for_properties, value))
        elif _NEEDS_QUOTES.search(value):
            # Docker's --env-file keeps quotes, so a value gets them only if a shell or Compose needs them.
            value = shlex.quote(value)
        return f"{self.format_name(name)}={value}"

    def format_settings(self, values: Mapping[str, str]) -> str:
        """Return the lines for these values as one phrase."""
        return " and ".join(self.format_setting(name, value) for name, value in values.items())


def _escape_for_properties(character: str) -> str:
    """Escape a character for a file that Kafka reads as ISO-8859-1, in whichever encoding an editor saves it."""
    if character == "\\":
        return "\\\\"
    if character.isascii() and character.isprintable():
        return character
    code_units = character.encode("utf-16-be", "surrogatepass").hex(" ", _UTF_16_UNIT_BYTES).split()
    return "".join(f"\\u{unit}" for unit in code_units)
