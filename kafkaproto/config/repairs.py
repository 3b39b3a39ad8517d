"""Suggests corrections for invalid config values.

A correction is suggested only if it keeps the intent of the value. Any other correction is left to the operator.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from kafkaproto.common.constants import PROCESS_ROLES
from kafkaproto.config.builtin import definitions
from kafkaproto.config.limits import get_limits
from kafkaproto.config.node_listeners import ADVERTISED, LISTENERS, split_list
from kafkaproto.config.node_rules import validate_node
from kafkaproto.config.node_rules.endpoints import INTER_BROKER_LISTENER
from kafkaproto.config.values import ConfigType, whole_number

Repair = Mapping[str, str | None]
"""Maps a config name to its new value, or to ``None`` to remove the config. It is empty if there is no correction."""


def repair_value(part: str, name: str, text: str, release: str) -> Repair:
    """Suggest a correction for a ``broker`` or ``topic`` config value that the release's definition rejects."""
    configs = definitions(part, release)
    for candidate in _list_candidates(part, name, text, release):
        if candidate is None or not configs.violations(name, candidate, metadata_version=None):
            return {name: candidate}
    return {}


def repair_node_config(values: Mapping[str, str | None], name: str, release: str) -> Repair:
    """Suggest a correction for one config of a node, provided that the config then passes all node rules."""
    text = values.get(name)
    if text is None:
        return {}

    is_only_controller = split_list(values.get(PROCESS_ROLES) or "") == ["controller"]
    needs_addresses = name == LISTENERS or (name == ADVERTISED and not is_only_controller)
    if needs_addresses and not split_list(text):
        # No release starts with an empty list here, and the default is an address that the operator did not choose.
        return {}

    repair: Repair = {}
    if definitions("broker", release).violations(name, text, metadata_version=None):
        repair = repair_value("broker", name, text, release)
    elif name == INTER_BROKER_LISTENER and is_only_controller:
        # A controller does not use the inter-broker listener.
        repair = {name: None}

    repaired_values = {key: value for key, value in values.items() if key != name}
    repaired_values.update({key: value for key, value in repair.items() if value is not None})
    remaining_violations = validate_node(repaired_values, release).violations
    if any(violation.config == name for violation in remaining_violations):
        return {}
    return repair


def _list_candidates(part: str, name: str, text: str, release: str) -> Iterator[str | None]:
    """Yield possible replacements for an invalid value, in order of preference. ``None`` removes the config."""
    key = definitions(part, release).key_of(name)
    if key is None:
        return

    non_empty_entries = split_list(text)
    if key.type is ConfigType.LIST:
        yield ",".join(non_empty_entries)
    if not non_empty_entries:
        yield None

    number = whole_number(text.strip(), bits=64)
    if number is None:
        return
    limits = get_limits(part, key.name, release)
    if "min" in limits and number < limits["min"]:
        # A negative number was a request to let Kafka choose, so the default keeps its intent.
        yield key.default_text if number < 0 else str(limits["min"])
    elif "max" in limits and number > limits["max"]:
        yield str(limits["max"])
