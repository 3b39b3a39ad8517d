"""Finds the classes that a node loads because its configs name them."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple

from kafkaproto.common.constants import LISTENER_PREFIX
from kafkaproto.config.builtin import definitions
from kafkaproto.config.node_listeners import LISTENERS, OF_CONTROLLERS, split_list
from kafkaproto.config.providers import PROVIDERS
from kafkaproto.config.values import ConfigError
from kafkaproto.security import jaas
from kafkaupgrade.checks.patch_conditions import TIERED_BROKER
from kafkaupgrade.facts.cluster import Properties
from kafkaupgrade.facts.unknown import Unknown

_SUFFIXES = (".class", ".class.name", ".reporters", ".assignors", jaas.SETTING)
"""This leaves out ``security.providers``, since a node starts without a class that is missing there."""
_BROKER_PREFIXES = ("replica.", "remote.", "group.share.persister.", "group.share.dlq.")
_PROVIDER_CLASS = re.compile(rf"{re.escape(PROVIDERS)}\.([^.]+)\.class")


class ClassReference(NamedTuple):
    """A class, and the config that names it."""

    config: str
    class_name: str


def iter_references(configs: Properties, release: str, *, is_broker: bool) -> Iterator[ClassReference]:
    """Yield the classes in the known values that a node of this release reads."""
    for name, text in configs.items():
        if isinstance(text, Unknown) or not name.endswith(_SUFFIXES):
            continue
        is_for_role = is_broker or not name.startswith(_BROKER_PREFIXES)
        if is_for_role and _is_read(configs, name, release):
            yield from (ClassReference(name, class_name) for class_name in _split_classes(name, text))


def _split_classes(name: str, text: str) -> list[str]:
    if not name.endswith(jaas.SETTING):
        return split_list(text)
    try:
        return [jaas.parse_jaas(text).module]
    except ConfigError:
        return []


def _is_read(configs: Properties, name: str, release: str) -> bool:
    """Return whether the release has the config, and the node may have the provider, listener or feature of it."""
    if provider := _PROVIDER_CLASS.fullmatch(name):
        return _may_list(configs, PROVIDERS, provider[1])
    if name.startswith("remote.") and not _may_list(configs, TIERED_BROKER, "true"):
        return False
    if not name.startswith(LISTENER_PREFIX):
        return _is_defined(name, release)

    listener, _, suffix = name.removeprefix(LISTENER_PREFIX).partition(".")
    _, _, after_mechanism = suffix.partition(".")
    has_listener = _may_list(configs, LISTENERS, listener) or _may_list(configs, OF_CONTROLLERS, listener)
    return has_listener and (_is_defined(suffix, release) or _is_defined(after_mechanism, release))


def _is_defined(name: str, release: str) -> bool:
    return name in definitions("broker", release).keys


def _may_list(configs: Properties, name: str, entry: str) -> bool:
    """Return whether a config may have this entry. Of a listener, only the name is compared."""
    text = configs.get(name, "")
    return isinstance(text, Unknown) or entry.lower() in (item.partition(":")[0] for item in split_list(text.lower()))
