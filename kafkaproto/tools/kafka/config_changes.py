"""Parses ``--add-config``, ``--add-config-file`` and ``--delete-config`` into config changes."""

from __future__ import annotations

import argparse
import re
from pathlib import Path

from kafkaproto.client.config_views import ConfigChange
from kafkaproto.common.config_syntax import CONFIG_NAME
from kafkaproto.common.constants import ConfigOperation
from kafkaproto.tools.kafka.property_files import read_properties
from kafkaproto.tools.runner import ToolError

_ENTRY_SEPARATOR = re.compile(r",(?=[^\]]*(?:\[|$))")
"""A comma that is not in square brackets."""


def config_changes(arguments: argparse.Namespace) -> list[ConfigChange]:
    """Return the additions, followed by the deletions. Raises ``ToolError``.

    A config that is both added and deleted is not detected here, since the server rejects that.
    """
    added: dict[str, str] = {}
    if arguments.add_config_file is not None:
        added.update(read_properties(Path(arguments.add_config_file)))
    if arguments.add_config is not None:
        added.update(parse_added(arguments.add_config))
    if not all(CONFIG_NAME.fullmatch(name) for name in added):
        raise ToolError("invalid config name: expected only ASCII letters, digits, '.', '_', '-' and '$'")

    additions = [ConfigChange(name, value) for name, value in added.items()]
    deleted_names = _parse_deleted(arguments.delete_config or "")
    deletions = [ConfigChange(name, value=None, operation=ConfigOperation.DELETE) for name in deleted_names]
    return additions + deletions


def _parse_deleted(option_values: str | list[str]) -> list[str]:
    """Return the config names in one comma-separated list, or in several."""
    text = option_values if isinstance(option_values, str) else ",".join(option_values)
    names = [name.strip() for name in text.split(",")]
    return [name for name in names if name]


def parse_added(text: str) -> dict[str, str]:
    """Parse configs such as ``k1=v1,k2=[v1,v2]``, where a value with commas is in square brackets.

    Raises ``ToolError``, whose message never quotes a value, since that may be a secret.
    """
    configs = {}
    for entry in _ENTRY_SEPARATOR.split(text.rstrip(",")):
        name, separator, value = entry.partition("=")
        if not separator or not name.strip():
            raise ToolError("--add-config takes name=value, or name=[value,value] where a value has commas")
        configs[name.strip()] = value.replace("[", "").replace("]", "").strip()
    return configs
