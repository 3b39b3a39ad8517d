"""Corrections for an invalid value that keep its intent. Any other correction is the operator's choice."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from kafkaproto.config.builtin import definitions
from kafkaproto.config.limits import get_limits
from kafkaproto.config.node_listeners import ADVERTISED, LISTENERS, split_list
from kafkaproto.config.node_rules import validate_node
from kafkaproto.config.node_rules.endpoints import INTER_BROKER_LISTENER
from kafkaproto.config.values import ConfigType, whole_number
from kafkaproto.constants import PROCESS_ROLES

Repair = Mapping[str, str | None]
"""The value to set, or ``None`` to remove the config. It is empty if there is no correction."""


def repair_value(part: str, name: str, text: str, release: str) -> Repair:
    """A correction for a ``broker`` or ``topic`` config that the release's definition rejects."""
    configs = definitions(part, release)
    for candidate in _list_candidates(part, name, text, release):
        if candidate is None or not configs.violations(name, candidate, None):
            return {name: candidate}
    return {}


def repair_node_config(values: Mapping[str, str | None], name: str, release: str) -> Repair:
    """A correction after which no rule objects to this config of the node."""
    text = values.get(name)
    if text is None:
        return {}
    is_only_controller = split_list(values.get(PROCESS_ROLES) or "") == ["controller"]
    needs_addresses = name == LISTENERS or (name == ADVERTISED and not is_only_controller)
    if needs_addresses and not split_list(text):
        # No release starts with this, and the default would be an address that nobody chose.
        return {}
    repair: Repair = {}
    if definitions("broker", release).violations(name, text, None):
        repair = repair_value("broker", name, text, release)
    elif name == INTER_BROKER_LISTENER and is_only_controller:
        # A controller has no use for it.
        repair = {name: None}
    repaired = {key: value for key, value in values.items() if key != name}
    repaired.update({key: value for key, value in repair.items() if value is not None})
    remaining = validate_node(repaired, release).violations
    return {} if any(violation.config == name for violation in remaining) else repair


def _list_candidates(part: str, name: str, text: str, release: str) -> Iterator[str | None]:
    key = definitions(part, release).key_of(name)
    if key is None:
        return
    if key.type is ConfigType.LIST:
        yield ",".join(split_list(text))
    if not split_list(text):
        yield None
    number = whole_number(text.strip(), 64)
    limits = get_limits(part, key.name, release)
    if number is None:
        return
    if number < limits.get("min", number):
        # A negative number has stood for "choose it yourself".
        yield key.default_text if number < 0 else str(limits["min"])
    elif number > limits.get("max", number):
        yield str(limits["max"])
