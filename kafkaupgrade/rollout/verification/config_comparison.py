"""Compares the configs of a node after its restart with those that it had before.

A node that has lost a setting is healthy to every gate, although it may be deleting records by a default retention.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterable, Mapping
from enum import Enum, auto
from typing import NamedTuple

from kafkaproto.config import node_listeners
from kafkaproto.config.builtin import definitions, synonyms
from kafkaproto.config.effective import find_effective_value
from kafkaproto.config.node_listeners import split_list
from kafkaproto.constants import ConfigResourceType, ConfigSource
from kafkaproto.kraft.controller_rules.release_changes import REMOVED_BROKER_CONFIGS
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaproto.messages.describe_configs_response import DescribeConfigsResourceResult
from kafkaproto.schema.config_facts import listener_suffix
from kafkaproto.secrets import HIDDEN, shown
from kafkaupgrade.checks.start_replay import StoredConfigs
from kafkaupgrade.checks.static_validation import is_whole_file
from kafkaupgrade.facts.cluster import ClusterFacts, StaticConfig
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.rollout.verification.config_harms import can_do_harm, is_judged_by_value
from kafkaupgrade.rollout.verification.config_settings import Origin, Setting

_DYNAMIC_SOURCES = (ConfigSource.DYNAMIC_BROKER_CONFIG, ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG)
_DIRECTORY_CONFIGS = ("log.dirs", "log.dir", "metadata.log.dir")
_NUMBER_OR_FLAG = re.compile(r"(-?[\d.]+(E-?\d+)?|true|false)?")
_URL_CREDENTIALS = re.compile(r"(?<=://)[^/@\s]*@")
_DIGEST_PREFIX = "sha256:"
_DIGEST_LENGTH = 16


class Cause(Enum):
    """Why a config differs after a restart."""

    FILE = auto()
    RELEASE = auto()
    """The release has another default, or lacks the config."""
    ALTERATION = auto()
    """An admin client has changed its dynamic value in the meantime."""


class Change(NamedTuple):
    """A config that differs after a restart. A loss stops the run, as does a `config_harms.Harm`."""

    name: str
    text: str
    is_loss: bool
    cause: Cause = Cause.FILE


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
    is_default = config.config_source == ConfigSource.DEFAULT_CONFIG and _find_origin(config) is Origin.DEFAULT
    return _record_text(config.name, config.value or "", is_default=is_default)


def _record_text(name: str, text: str, *, is_default: bool = False) -> str:
    # Some strings became lists in later releases, which print them without spaces and duplicates.
    text = ",".join(dict.fromkeys(split_list(text)))
    is_public = name in _DIRECTORY_CONFIGS or is_judged_by_value(name) or _NUMBER_OR_FLAG.fullmatch(text)
    return text if is_public or is_default else _digest(text)


def record_announcements(config: StaticConfig, settings: Mapping[str, Setting]) -> dict[str, str | None]:
    """Return the values in which the operator's copy of a node's file differs. ``None`` is one that it lacks."""
    if isinstance(config.current, Unknown) or isinstance(config.next, Unknown):
        return {}
    # A missing line announces no value, and is the very mistake that loses a retention. An excerpt lacks most lines.
    removed = config.current.keys() - config.next.keys() if is_whole_file(config.next) else set()
    announced: dict[str, str | None] = dict.fromkeys(filter(_is_safe_to_remove, removed))
    for name, text in config.next.items():
        if isinstance(text, Unknown) or text == config.current.get(name):
            continue
        # A node hides the value of each config that it does not define. Even a digest helps to guess a password.
        is_hidden = settings[name].value == HIDDEN if name in settings else _may_be_hidden(name)
        # A node prints a flag in lower case.
        flag = text.strip().lower()
        announced[name] = HIDDEN if is_hidden else _record_text(name, flag if flag in ("true", "false") else text)
    return announced


def _is_safe_to_remove(name: str) -> bool:
    is_for_security = (listener_suffix(name) or name).startswith(("ssl.", "sasl.", "principal."))
    return name not in _DIRECTORY_CONFIGS and not is_for_security and not can_do_harm(name) and not _may_be_hidden(name)


def _may_be_hidden(name: str) -> bool:
    key = definitions("broker").key_of(name)
    return key is None or key.is_sensitive


def list_announced(announced: Mapping[str, str | None], after: Mapping[str, Setting]) -> set[str]:
    """Return the configs that the node now has as `record_announcements` has found them in its file."""
    names = set()
    for name, value in announced.items():
        setting = after.get(name)
        if setting is None or setting.origin is Origin.DEFAULT:
            is_as_announced = value is None
        else:
            is_as_announced = value is not None and not _differs(Setting(setting.origin, value), setting)
        if is_as_announced:
            names.add(name)
    return names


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
            if change is not None and change.is_loss and new is not None and _is_stored(facts, node_id, name, new):
                # The node had dropped the value before. Only on a broker can its return do harm.
                text = f"The dynamic value of {name} now takes effect{_format_values(old.value, new.value)}."
                cause = Cause.FILE if node_id in facts.brokers else Cause.ALTERATION
                change = Change(name, text, is_loss=False, cause=cause)
            if change is not None and change.is_loss and _is_replaced_by_synonym(name, before, after):
                change = change._replace(is_loss=False)
            changes += [] if change is None else [change]
        elif new is not None and new.origin is not Origin.DEFAULT:
            cause = Cause.ALTERATION if new.origin is Origin.DYNAMIC else Cause.FILE
            changes.append(Change(name, f"{name} is now set.", is_loss=False, cause=cause))
    return changes


def _is_stored(facts: ClusterFacts, node_id: int, name: str, setting: Setting) -> bool:
    """Return whether a node runs with the dynamic value that the cluster stores for it."""
    if isinstance(facts.dynamic_configs, Unknown):
        return False
    stored = StoredConfigs.of(facts.dynamic_configs, node_id)
    text = stored.own.get(name, stored.cluster_wide.get(name))
    return text is not None and setting.origin is Origin.DYNAMIC and setting.value == _record_text(name, text)


def _is_replaced_by_synonym(name: str, before: Mapping[str, Setting], after: Mapping[str, Setting]) -> bool:
    """Return whether a config no longer matters, as when ``log.retention.ms`` is set in place of the hours."""
    names = synonyms(name)
    if len(names) == 1 or before[name].origin is Origin.DYNAMIC:
        return False
    old, new = (find_effective_value(list_values(settings), names[0]) for settings in (before, after))
    if old is None or new is None:
        return False
    return old.text == new.text or after[new.source].origin is not Origin.DEFAULT


def list_values(settings: Mapping[str, Setting]) -> dict[str, str]:
    """Return the values that are not empty, with `HIDDEN` for one that is set but cannot be read."""
    return {
        name: HIDDEN if setting.value.startswith(_DIGEST_PREFIX) else setting.value
        for name, setting in settings.items()
        if setting.value and (setting.value != HIDDEN or setting.origin is not Origin.DEFAULT)
    }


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
        return Change(name, f"{name} does not exist in this release.", is_loss=False, cause=Cause.RELEASE)
    if old.origin is Origin.STATIC and (new is None or new.origin is Origin.DEFAULT):
        return Change(name, f"{name} has fallen back to its default{values}.", is_loss=True)
    if new is not None and not was_altered:
        missing = _list_parts(name, old.value) - _list_parts(name, new.value)
        if missing:
            return Change(name, f"{name} no longer has {', '.join(sorted(missing))}.", is_loss=True)
    if new is not None and old.origin is new.origin is Origin.DEFAULT:
        return Change(name, f"The default of {name} has changed{values}.", is_loss=False, cause=Cause.RELEASE)
    # No file can give a node a dynamic value.
    is_dynamic = was_altered or (new is not None and new.origin is Origin.DYNAMIC)
    cause = Cause.ALTERATION if is_dynamic else Cause.FILE
    return Change(name, f"{name} has changed{values}.", is_loss=False, cause=cause)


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
