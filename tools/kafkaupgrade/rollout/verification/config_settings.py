"""A node's configs as a run remembers them."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Literal, NotRequired, TypedDict

from kafkaproto.schema.secrets import HIDDEN

CONFIGS = "configs"
"""The key of a `ConfigRecord` in a node's evidence."""
DIGEST_PREFIX = "sha256:"


class Origin(StrEnum):
    """Where a node's value comes from."""

    DYNAMIC = "dynamic"
    STATIC = "static"
    DEFAULT = "default"


@dataclass(frozen=True)
class Setting:
    """One effective config of a node."""

    origin: Origin
    value: str
    """``secrets.HIDDEN`` if the node hides it. Most text that is set is a digest, since it may hold a secret."""
    stored: str | None = None
    """A digest of the dynamic values in the metadata log, if those were read."""


def is_readable(value: str) -> bool:
    """Return whether a `Setting.value` is the config's own text."""
    return value != HIDDEN and not value.startswith(DIGEST_PREFIX)


class StoredSetting(TypedDict):
    """A `Setting` in the state file."""

    origin: Literal["dynamic", "static", "default"]
    value: str
    stored: str | None


class ConfigRecord(TypedDict):
    """A node's configs before its restart."""

    settings: dict[str, StoredSetting] | None
    """``None`` if the node did not describe any."""
    announced_configs: dict[str, str | None]
    """The values that differ in its file of ``--server-properties``, in the form of `Setting.value`."""
    rejected_retention: NotRequired[list[str]]
    """The configs at whose change a run has stopped, if one of them deletes records sooner."""


def encode_settings(settings: Mapping[str, Setting]) -> dict[str, StoredSetting]:
    """Return the stored form."""
    return {
        name: StoredSetting(origin=setting.origin.value, value=setting.value, stored=setting.stored)
        for name, setting in settings.items()
    }


def decode_settings(stored: Mapping[str, StoredSetting]) -> dict[str, Setting]:
    """Reverse `encode_settings`."""
    return {name: Setting(Origin(entry["origin"]), entry["value"], entry["stored"]) for name, entry in stored.items()}
