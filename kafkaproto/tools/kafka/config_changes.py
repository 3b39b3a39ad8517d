"""The changes that ``--add-config``, ``--add-config-file`` and ``--delete-config`` ask for."""

from __future__ import annotations

import argparse
import re
from pathlib import Path

from kafkaproto.client.configs import ConfigChange
from kafkaproto.constants import ConfigOperation
from kafkaproto.tools.kafka.controller_properties import read_properties
from kafkaproto.tools.runner import ToolError

_BETWEEN = re.compile(r",(?=[^\]]*(?:\[|$))")
"""A comma that is not in square brackets."""


def config_changes(arguments: argparse.Namespace) -> list[ConfigChange]:
    """The changes. If a config is both added and deleted, the server rejects it. Raises ``ToolError``."""
    added: dict[str, str] = {}
    if arguments.add_config_file is not None:
        added.update(read_properties(Path(arguments.add_config_file)))
    if arguments.add_config is not None:
        added.update(parse_added(arguments.add_config))
    if not all(re.fullmatch(r"[$a-zA-Z0-9._-]*", name) for name in added):
        raise ToolError("invalid config name: expected only ASCII letters, digits, '.', '_', '-' and '$'")
    changes = [ConfigChange(name, value) for name, value in added.items()]
    given = arguments.delete_config or ""
    deleted = (given if isinstance(given, str) else ",".join(given)).split(",")
    return changes + [ConfigChange(name.strip(), None, ConfigOperation.DELETE) for name in deleted if name.strip()]


def parse_added(text: str) -> dict[str, str]:
    """The configs in a text such as ``k1=v1,k2=[v1,v2]``. A value with commas is in square brackets.

    Errors never quote a value.
    """
    found = {}
    for entry in _BETWEEN.split(text.rstrip(",")):
        name, separator, value = entry.partition("=")
        if not separator or not name.strip():
            raise ToolError("--add-config takes name=value, or name=[value,value] where a value has commas")
        found[name.strip()] = value.replace("[", "").replace("]", "").strip()
    return found
