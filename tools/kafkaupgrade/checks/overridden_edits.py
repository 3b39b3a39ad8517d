"""Finds the edits of a node's file that have no effect, because a dynamic config takes precedence.

An *edit* is a difference between the file that a node runs with and the file that it will start with. Each file is read
as a `FileValue`, which is a text, the default, or *hidden*. Hidden is the only form here of a value that is not known.
Its text is `HIDDEN`, as for a dynamic secret and in a state file, so two hidden values compare as equal.

docs/dev/kafka-behaviour.md has the measurements.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import NamedTuple

from kafkaproto.common.constants import LISTENER_PREFIX, MIN_INSYNC_REPLICAS
from kafkaproto.common.wording import format_names
from kafkaproto.config.builtin import cluster_wide_at_listeners, definitions, only_at_listeners
from kafkaproto.config.precedence import list_sources, resolve, split_override
from kafkaproto.config.values import ConfigError
from kafkaproto.protocol.releases import is_since
from kafkaproto.schema.config_facts import listener_suffix
from kafkaproto.schema.secrets import HIDDEN, shown
from kafkaupgrade.checks.start_replay import SNAPSHOT_CONFIGS, StoredConfigs, choose_known_release, select_applied
from kafkaupgrade.checks.static_validation import complete_next_file
from kafkaupgrade.facts.cluster import Properties
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

ELECTION_CONFIGS = (MIN_INSYNC_REPLICAS, "unclean.leader.election.enable")
"""The controller elects leaders by these, so one value must serve all nodes."""
SECURITY_PREFIXES = ("ssl.", "sasl.", "principal.")
"""Apart from its stores, a listener reads such configs only when it starts."""
_CONTROLLER_PREFIXES = (*ELECTION_CONFIGS, LISTENER_PREFIX, "max.connection", "metric.", "num.io.", "num.network.")
"""The dynamic configs that have an effect on a node that is only a controller."""


class FileValue(NamedTuple):
    """The value that a file gives a config."""

    text: str | None
    """The value in the config's own unit. ``None`` stands for the default, as it does in a state file."""
    source: str
    """The name in the line that sets the value, such as a synonym in another unit."""
    source_text: str
    """The value as that line has it."""

    @property
    def is_default(self) -> bool:
        """Whether the file is known to have no line for the config."""
        return self.text is None

    @property
    def is_hidden(self) -> bool:
        """Whether the value is not known, usually because Kafka does not describe a sensitive config."""
        return self.text == HIDDEN


_DEFAULT = FileValue(text=None, source="", source_text="")


class OverriddenEdit(NamedTuple):
    """A value of a file, and the dynamic config ``name`` that overrides it. Either may be a secret."""

    node_id: int
    name: str
    stored: StoredConfigs
    value: FileValue
    replaces_hidden_value: bool = False
    """Whether the file sets a value where the old one is hidden. The two may be equal, so this may be no edit."""

    @property
    def dynamic_text(self) -> str:
        """The value in effect."""
        return self.stored.effective[self.name]

    @property
    def is_overridden(self) -> bool:
        """Whether the two values differ."""
        return not is_same_value(self.name, self.dynamic_text, self.value.text)


def select_overrides(situation: Situation, member: Member) -> StoredConfigs:
    """Return the dynamic configs that a node is known to prefer to its file after its next start."""
    configs = situation.facts.dynamic_configs
    stored = StoredConfigs({}, {}) if isinstance(configs, Unknown) else StoredConfigs.of(configs, member.node_id)
    if not stored.names:
        return stored
    release = choose_known_release(situation.get_next_release(member))

    def has_effect(name: str) -> bool:
        if member.broker is None and not name.startswith(_CONTROLLER_PREFIXES):
            return False
        if suffix := listener_suffix(name):
            return only_at_listeners(suffix) or cluster_wide_at_listeners(suffix)
        return not name.startswith(SECURITY_PREFIXES) or is_since(release, SNAPSHOT_CONFIGS)

    layers = select_applied(stored, release)
    return StoredConfigs(*({name: text for name, text in layer.items() if has_effect(name)} for layer in layers))


def read_file_value(file: Properties | Unknown, name: str) -> FileValue:
    """Return the value that would apply without the dynamic config ``name``."""
    if isinstance(file, Unknown):
        return _build_hidden_value(name)

    base_name, scope = split_override(name)
    sources = list_sources(base_name, scope)
    if name not in sources:
        # A listener's connection limit applies beside that of the node.
        base_name, sources = name, (name,)
    source = next((source for source in sources if source in file), None)
    if source is None:
        return _DEFAULT

    text = file[source]
    if isinstance(text, Unknown) or (value := resolve({source: text}, base_name, scope)) is None:
        return _build_hidden_value(source)
    return FileValue(text=value.text.strip(), source=source, source_text=text.strip())


def _build_hidden_value(source: str) -> FileValue:
    return FileValue(text=HIDDEN, source=source, source_text=HIDDEN)


def is_same_value(name: str, text: str | None, other_text: str | None) -> bool:
    """Return whether two texts are spellings of one value of a config."""
    return normalize(name, text) == normalize(name, other_text)


def normalize(name: str, text: str | None) -> str | None:
    """Return one spelling for each value of a config."""
    if text is not None and text != HIDDEN and definitions("broker").is_open(name):
        with suppress(ConfigError):
            return str(definitions("broker").parse(name, text))
    return text


def list_store_configs(name: str) -> list[str]:
    """Return all configs of the key store or trust store to which a listener's config belongs, if it does."""
    suffix = listener_suffix(name)
    if not only_at_listeners(suffix):
        return []
    store = "ssl.trust" if suffix.startswith("ssl.trust") else "ssl.key"
    others = (other for other in definitions("broker").keys if other.startswith(store) and only_at_listeners(other))
    return sorted(name.removesuffix(suffix) + other for other in others)


def find_overridden_edits(member: Member, stored: StoredConfigs) -> Iterator[OverriddenEdit]:
    """Yield each value in which a node's next file differs both from its last one and from these overrides."""
    old_file, new_file = member.config.current, complete_next_file(member)
    if isinstance(old_file, Unknown):
        # Each value of the new file would look like an edit.
        return
    for name in sorted(stored.names):
        old, new = read_file_value(old_file, name), read_file_value(new_file, name)
        if new.is_hidden or is_same_value(name, old.text, new.text):
            continue
        # A removed line is an edit, whatever its value was.
        replaces_hidden_value = old.is_hidden and not new.is_default
        if replaces_hidden_value and _has_dynamic_location(name, stored):
            # Two stores may well have two passwords, so only the location shows an edit.
            continue
        edit = OverriddenEdit(member.node_id, name, stored, new, replaces_hidden_value)
        if edit.is_overridden:
            yield edit


def _has_dynamic_location(name: str, stored: StoredConfigs) -> bool:
    """Return whether a config belongs to a store whose location another dynamic config sets."""
    locations = {other for other in list_store_configs(name) if other.endswith(".location") and other != name}
    return not locations.isdisjoint(stored.names)


def group_by_name(edits: Iterable[OverriddenEdit]) -> dict[str, list[OverriddenEdit]]:
    """Return the edits of each dynamic config."""
    groups: dict[str, list[OverriddenEdit]] = {}
    for edit in edits:
        groups.setdefault(edit.name, []).append(edit)
    return dict(sorted(groups.items()))


def describe_edits(edits: Iterable[OverriddenEdit]) -> str:
    """Say which values apply in place of which, without any secret."""
    ids_by_text: dict[str, list[int]] = {}
    for edit in edits:
        value = edit.value
        subject = "default" if value.is_default else _format_setting(value.source, value.source_text)
        layer = "per-broker" if edit.name in edit.stored.own else "cluster-wide"
        text = f"the {layer} dynamic {_format_setting(edit.name, edit.dynamic_text)} applies, not the file's {subject}"
        if edit.replaces_hidden_value:
            text += ", which may be new"
        ids_by_text.setdefault(text, []).append(edit.node_id)
    return " ".join(f"On {format_names('node', node_ids)}, {text}." for text, node_ids in ids_by_text.items())


def _format_setting(name: str, text: str) -> str:
    return f"{name}={shown(name, text)}"
