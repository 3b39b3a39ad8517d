"""Java system properties, which Kafka's scripts take from the environment variable ``KAFKA_OPTS``."""

from __future__ import annotations

import os
import re
from contextlib import suppress
from pathlib import Path

_DEFINITION = re.compile(
    r"""
    (?<!\S)
    # either a quoted option, "-Dname=value" ...
    (?: (?P<option_quote> ["'] ) -D (?P<quoted_name> [^\s=]+ ) = (?P<quoted_value> .*? ) (?P=option_quote)
      # ... or -Dname="value", or -Dname=value
      | -D (?P<name> [^\s=]+ ) =
        (?: (?P<value_quote> ["'] ) (?P<value_in_quotes> .*? ) (?P=value_quote) | (?P<value> \S* ) )
    )
    (?!\S)
    """,
    re.VERBOSE,
)


def read_system_properties() -> dict[str, str]:
    """Return the ``-DNAME=VALUE`` options in ``KAFKA_OPTS``. As in Java, the last definition of a name applies.

    Quotes may enclose a value or a whole option. Other quotes and backslashes are literal, as in Kafka's scripts, so
    ``shlex`` would damage passwords.
    """
    properties = {}
    for match in _DEFINITION.finditer(os.environ.get("KAFKA_OPTS", "")):
        if match["quoted_name"]:
            properties[match["quoted_name"]] = match["quoted_value"]
        elif match["value"] is None:
            properties[match["name"]] = match["value_in_quotes"]
        else:
            properties[match["name"]] = match["value"]
    return properties


def read_predefined_properties() -> dict[str, str]:
    """Return the properties that Java sets itself and that JAAS files use, as in ``${user.home}${/}client.keytab``."""
    import getpass

    properties = {"/": os.sep, "file.separator": os.sep}
    for name, read in (("user.home", Path.home), ("user.dir", Path.cwd), ("user.name", getpass.getuser)):
        # In a container, the user may have no name and no home directory.
        with suppress(OSError, KeyError, RuntimeError):
            properties[name] = str(read())
    return properties
