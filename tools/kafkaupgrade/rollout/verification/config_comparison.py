"""Compares the configs of a node after its restart with those that it had before.

A node that has lost a setting is healthy to every gate, although it may be deleting records by a default retention.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterable, Mapping
from dataclasses import replace
from enum import Enum, auto
from itertools import permutations
from typing import NamedTuple

from kafkaproto.common.constants import ConfigResourceType, ConfigSource
from kafkaproto.config import node_listeners, precedence
from kafkaproto.config.builtin import definitions, synonyms
from kafkaproto.config.node_listeners import split_list
from kafkaproto.config.precedence import DIRECTORY_CONFIGS, LOG_DIRS, METADATA_LOG_DIR
from kafkaproto.kraft.controller_rules.release_changes import REMOVED_BROKER_CONFIGS
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaproto.messages.describe_configs_response import DescribeConfigsResourceResult
from kafkaproto.schema.config_facts import listener_suffix
from kafkaproto.schema.secrets import HIDDEN, shown
from kafkaupgrade.checks.overridden_edits import SECURITY_PREFIXES
from kafkaupgrade.checks.start_replay import StoredConfigs
from kafkaupgrade.checks.static_validation import is_whole_file
from kafkaupgrade.facts.cluster import ClusterFacts, StaticConfig
from kafkaupgrade.facts.endpoints import read_endpoints
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.rollout.verification.config_harms import (
    ENDPOINT_CONFIGS,
    RULES,
    can_do_harm,
    is_judged_by_value,
    list_judged_scopes,
)
from kafkaupgrade.rollout.verification.config_settings import DIGEST_PREFIX, Origin, Setting, is_readable

_DYNAMIC_SOURCES = (ConfigSource.DYNAMIC_BROKER_CONFIG, ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG)
_NUMBER_OR_FLAG = re.compile(r"(-?[\d.]+(E-?\d+)?|true|false)?")
_URL_CREDENTIALS = re.compile(r"(?<=://)[^/@\s]*@")
_DIGEST_LENGTH = 16
_USUAL_ENTRIES = {
    "log.cleanup.policy": ("compact", "delete"),
    "ssl.enabled.protocols": ("TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"),
    precedence.CLIENT_AUTH: ("none", "requested", "required"),
    precedence.MECHANISMS: ("GSSAPI", "OAUTHBEARER", "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"),
}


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
    return record_text(config.name, config.value or "", is_default=is_default)


def record_text(name: str, text: str, *, is_default: bool = False) -> str:
    """Return the `Setting.value` of a config that is not sensitive."""
    # Some strings became lists in later releases, which print them without spaces and duplicates.
    text = ",".join(dict.fromkeys(split_list(text)))
    is_public = name in DIRECTORY_CONFIGS or is_judged_by_value(name) or _NUMBER_OR_FLAG.fullmatch(text)
    return text if is_public or is_default else _digest(text)


def select_essential(settings: Mapping[str, Setting]) -> dict[str, Setting]:
    """Return the configs that are set, and the defaults that a later comparison needs in order to find a harm."""
    return {
        name: setting
        for name, setting in settings.items()
        if setting.origin is not Origin.DEFAULT or name in DIRECTORY_CONFIGS or can_do_harm(name)
    }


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
        announced[name] = HIDDEN if is_hidden else record_text(name, flag if flag in ("true", "false") else text)
    return announced


def _is_safe_to_remove(name: str) -> bool:
    is_for_security = (listener_suffix(name) or name).startswith(SECURITY_PREFIXES)
    return name not in DIRECTORY_CONFIGS and not is_for_security and not can_do_harm(name) and not _may_be_hidden(name)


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
    return DIGEST_PREFIX + hashlib.sha256(text.encode(errors="backslashreplace")).hexdigest()[:_DIGEST_LENGTH]


def list_missing_texts(settings: Mapping[str, Setting]) -> list[str]:
    """Return the configs whose texts a rule needs, and of which a state file of 0.5.0 has only digests."""
    digested = [name for name, setting in settings.items() if setting.value.startswith(DIGEST_PREFIX)]
    return sorted(filter(is_judged_by_value, digested))


def recover_texts(before: Mapping[str, Setting], after: Mapping[str, Setting]) -> dict[str, Setting]:
    """Return the old settings with those of `list_missing_texts` that are usual, or that the node still has."""
    recovered = dict(before)
    for name in list_missing_texts(before):
        entries = _USUAL_ENTRIES.get(listener_suffix(name) or name, ())
        usual_texts = [",".join(order) for count in range(len(entries)) for order in permutations(entries, count + 1)]
        for text in (*usual_texts, *list_values(after).values()):
            if _digest(text) == before[name].value:
                recovered[name] = replace(before[name], value=text)
    return recovered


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
            if change is not None and change.is_loss and _is_replaced(name, before, after):
                change = Change(name, f"{name} is no longer set, and other configs apply in its place.", is_loss=False)
            changes += [] if change is None else [change]
        elif new is not None and new.origin is not Origin.DEFAULT:
            cause = Cause.ALTERATION if new.origin is Origin.DYNAMIC else Cause.FILE
            changes.append(Change(name, f"{name} is now set.", is_loss=False, cause=cause))
    return _mark_lost_directories(changes, list_values(before), list_values(after))


def _mark_lost_directories(changes: list[Change], before: Mapping[str, str], after: Mapping[str, str]) -> list[Change]:
    """Turn each change into a loss that takes away a directory in effect."""
    changes_by_name = {change.name: change for change in changes}
    for name, content in ((METADATA_LOG_DIR, "the metadata log"), (LOG_DIRS, "partitions")):
        old, new = (precedence.list_directories(values, name) for values in (before, after))
        missing = [path for path in old if path not in new]
        cause = next((source for source in precedence.list_sources(name) if source in changes_by_name), None)
        if missing and cause is not None:
            text = f"{cause} has changed: the node no longer uses {', '.join(missing)} for {content}."
            changes_by_name[cause] = Change(cause, text, is_loss=True)
    return list(changes_by_name.values())


def _is_stored(facts: ClusterFacts, node_id: int, name: str, setting: Setting) -> bool:
    """Return whether a node runs with the dynamic value that the cluster stores for it."""
    if isinstance(facts.dynamic_configs, Unknown):
        return False
    stored = StoredConfigs.of(facts.dynamic_configs, node_id)
    text = stored.own.get(name, stored.cluster_wide.get(name))
    return text is not None and setting.origin is Origin.DYNAMIC and setting.value == record_text(name, text)


def _is_replaced(name: str, before: Mapping[str, Setting], after: Mapping[str, Setting]) -> bool:
    """Return whether a line that a file has lost no longer matters."""
    if before[name].origin is Origin.DYNAMIC or name == node_listeners.LISTENERS:
        return False
    if name in DIRECTORY_CONFIGS:
        # `_mark_lost_directories` judges them together.
        return True
    if len(synonyms(name)) > 1:
        return _is_replaced_by_synonym(name, before, after)

    old, new = list_values(before), list_values(after)
    base_name, _ = precedence.split_override(name)
    if base_name in RULES or precedence.has_overrides(base_name):
        scopes = list_judged_scopes(base_name, old, new)
        affected = [scope for scope in scopes if name in precedence.list_sources(base_name, scope)]
        pairs = [[precedence.resolve_text(values, base_name, scope) for values in (old, new)] for scope in affected]
        if base_name == precedence.MECHANISMS:
            return all(set(split_list(old_text)) == set(split_list(new_text)) for old_text, new_text in pairs)
        return all(HIDDEN not in pair and _is_same_text(*pair) for pair in pairs)
    readers = (read_endpoints, precedence.map_protocols, precedence.name_inter_broker_listener)
    return (
        name in ENDPOINT_CONFIGS and is_readable(before[name].value) and all(read(old) == read(new) for read in readers)
    )


def _is_replaced_by_synonym(name: str, before: Mapping[str, Setting], after: Mapping[str, Setting]) -> bool:
    """Return whether a config no longer matters, as when ``log.retention.ms`` is set in place of the hours."""
    old, new = (precedence.resolve(list_values(settings), name) for settings in (before, after))
    if old is None or new is None:
        return False
    return old.text == new.text or after[new.source].origin is not Origin.DEFAULT


def list_values(settings: Mapping[str, Setting]) -> dict[str, str]:
    """Return the `Setting.value` of each config that has one."""
    return {name: setting.value for name, setting in settings.items() if _has_value(name, setting)}


def _has_value(name: str, setting: Setting) -> bool:
    if setting.origin is Origin.DEFAULT:
        return setting.value not in ("", HIDDEN)
    # A record has null as empty. Only for these can a node run with an empty value that hides a fallback.
    return bool(setting.value or listener_suffix(name)) or name == METADATA_LOG_DIR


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
    if name == node_listeners.LISTENERS and new is not None and not was_altered:
        old_names, new_names = (set(precedence.list_listener_names({name: setting.value})) for setting in (old, new))
        missing = old_names - new_names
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
    return not _is_same_text(old.value, new.value)


def _is_same_text(old: str, new: str) -> bool:
    # The same text is a digest where it is set, and plain where it is the default.
    return old in (new, _digest(new)) or new == _digest(old)


def _format_values(old: str, new: str) -> str:
    if not is_readable(old) or not is_readable(new):
        return ""
    return f": it was {old or 'unset'}, and is {new or 'unset'}"


def list_hidden(settings: Mapping[str, Setting]) -> list[str]:
    """Return the configs that are set, but whose values cannot be compared."""
    hidden = [name for name, setting in settings.items() if setting.value == HIDDEN]
    return sorted(name for name in hidden if settings[name].origin is not Origin.DEFAULT)
