"""Compares the configs of a node after its restart with those that it had before.

A node that has lost a setting is healthy to every gate, although it may be deleting records by a default retention.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from kafkaproto.config import node_listeners
from kafkaproto.config.node_listeners import split_list
from kafkaproto.constants import ConfigResourceType, ConfigSource
from kafkaproto.messages.describe_configs_response import DescribeConfigsResourceResult
from kafkaproto.secrets import HIDDEN, shown
from mockcontroller.decisions.release_changes import REMOVED_BROKER_CONFIGS
from mockcontroller.metadata.configs import ALL_BROKERS, Resource
from mockcontroller.rollout.state.records import Origin, Setting
from mockcontroller.upgrade.facts.cluster import ClusterFacts
from mockcontroller.upgrade.facts.unknown import Unknown

_DYNAMIC_SOURCES = (ConfigSource.DYNAMIC_BROKER_CONFIG, ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG)
_LISTENER_CONFIGS = (node_listeners.LISTENERS, node_listeners.ADVERTISED)
_DIRECTORY_CONFIGS = ("log.dirs", "log.dir", "metadata.log.dir")
_NUMBER_OR_FLAG = re.compile(r"(-?[\d.]+(E-?\d+)?|true|false)?")
_URL_CREDENTIALS = re.compile(r"(?<=://)[^/@\s]*@")
_DIGEST_PREFIX = "sha256:"
_DIGEST_LENGTH = 16


class Change(NamedTuple):
    """A config that differs after a restart. A loss stops the run."""

    name: str
    text: str
    is_loss: bool


def record_settings(
    configs: Iterable[DescribeConfigsResourceResult], facts: ClusterFacts, node_id: int
) -> dict[str, Setting]:
    """Convert the configs that a node has described with their synonyms."""
    return {
        config.name: Setting(_find_origin(config), _record_value(config), _digest_stored(facts, node_id, config.name))
        for config in configs
    }


def _find_origin(config: DescribeConfigsResourceResult) -> Origin:
    # The config's own source may be that of another name: log.retention.ms makes log.retention.hours dynamic.
    sources = [synonym.source for synonym in config.synonyms if synonym.name == config.name]
    if not config.synonyms:
        sources = [config.config_source]
    if any(source in _DYNAMIC_SOURCES for source in sources):
        return Origin.DYNAMIC
    return Origin.STATIC if ConfigSource.STATIC_BROKER_CONFIG in sources else Origin.DEFAULT


def _record_value(config: DescribeConfigsResourceResult) -> str:
    if config.is_sensitive:
        return HIDDEN
    # Some strings became lists in later releases, which print them without spaces and duplicates.
    text = ",".join(dict.fromkeys(split_list(config.value or "")))
    is_public = config.name in (*_LISTENER_CONFIGS, *_DIRECTORY_CONFIGS) or _NUMBER_OR_FLAG.fullmatch(text)
    is_default = config.config_source == ConfigSource.DEFAULT_CONFIG and _find_origin(config) is Origin.DEFAULT
    return text if is_public or is_default else _digest(text)


def _digest_stored(facts: ClusterFacts, node_id: int, name: str) -> str | None:
    # Without the log, the dynamic configs come from the very brokers that may have lost them.
    if isinstance(facts.log, Unknown) or isinstance(facts.dynamic_configs, Unknown):
        return None
    resources = (Resource(ConfigResourceType.BROKER, str(node_id)), ALL_BROKERS)
    values = [facts.dynamic_configs.get(resource, {}).get(name) for resource in resources]
    if all(value is None for value in values):
        return ""
    # Even the digest of a password helps to guess it.
    return _digest(repr([shown(name, value) for value in values]))


def _digest(text: str) -> str:
    # A digest would help to guess the password in a URL.
    text = _URL_CREDENTIALS.sub("", text)
    return _DIGEST_PREFIX + hashlib.sha256(text.encode(errors="backslashreplace")).hexdigest()[:_DIGEST_LENGTH]


def compare_settings(
    before: Mapping[str, Setting], after: Mapping[str, Setting], facts: ClusterFacts, node_id: int
) -> list[Change]:
    """Return the changes. A config that a release adds or removes is none, unless it is set."""
    changes = []
    for name in sorted(before.keys() | after.keys()):
        old = before.get(name)
        new = after.get(name)
        if old is not None:
            stored = _digest_stored(facts, node_id, name)
            was_altered = None not in (old.stored, stored) and old.stored != stored
            change = _compare(name, old, new, was_altered=was_altered)
            changes += [] if change is None else [change]
        elif new is not None and new.origin is not Origin.DEFAULT:
            changes.append(Change(name, f"{name} is now set.", is_loss=False))
    return changes


def _compare(name: str, old: Setting, new: Setting | None, *, was_altered: bool) -> Change | None:
    """Compare one config. ``was_altered`` is whether someone has changed its dynamic value in the meantime."""
    # A node hides a config that its release does not define, and lists it only if it is set.
    is_undefined = new is None or (new.value == HIDDEN and old.value != HIDDEN)
    if is_undefined and old.origin is Origin.DEFAULT:
        return None
    if new is not None and not is_undefined and not _differs(old, new):
        return None

    values = "" if new is None else _format_values(old.value, new.value)
    # The plan has named a dynamic config that the release removes, and no restart could bring it back.
    is_announced = is_undefined and name in REMOVED_BROKER_CONFIGS
    if old.origin is Origin.DYNAMIC and not was_altered and not is_announced:
        return Change(name, f"The dynamic value of {name} no longer takes effect{values}.", is_loss=True)
    if is_undefined and old.value != HIDDEN and not name.startswith("listener.name."):
        return Change(name, f"{name} does not exist in this release.", is_loss=False)
    if old.origin is Origin.STATIC and (new is None or new.origin is Origin.DEFAULT):
        return Change(name, f"{name} has fallen back to its default{values}.", is_loss=True)
    if new is not None and not was_altered:
        missing = _list_parts(name, old.value) - _list_parts(name, new.value)
        if missing:
            return Change(name, f"{name} no longer has {', '.join(sorted(missing))}.", is_loss=True)
    subject = f"The default of {name}" if new is not None and old.origin is new.origin is Origin.DEFAULT else name
    return Change(name, f"{subject} has changed{values}.", is_loss=False)


def _differs(old: Setting, new: Setting) -> bool:
    if HIDDEN in (old.value, new.value):
        return old.origin is not new.origin
    # The same text is a digest where it is set, and plain where it is the default.
    return old.value not in (new.value, _digest(new.value)) and new.value != _digest(old.value)


def _list_parts(name: str, value: str) -> set[str]:
    """Return the listener names or the directories in a value. Clients or records depend on each."""
    if name == node_listeners.LISTENERS:
        return {entry.partition("://")[0].upper() for entry in split_list(value)}
    if name in _DIRECTORY_CONFIGS:
        return {path.rstrip("/") for path in split_list(value)}
    return set()


def _format_values(old: str, new: str) -> str:
    if any(value == HIDDEN or value.startswith(_DIGEST_PREFIX) for value in (old, new)):
        return ""
    return f": it was {old or 'unset'}, and is {new or 'unset'}"


def list_hidden(settings: Mapping[str, Setting]) -> list[str]:
    """Return the configs that are set, but whose values cannot be compared."""
    hidden = [name for name, setting in settings.items() if setting.value == HIDDEN]
    return sorted(name for name in hidden if settings[name].origin is not Origin.DEFAULT)
