"""Dynamic configs (ConfigRecord, key 4) by resource."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import ClassVar, NamedTuple

from kafkaproto.constants import ConfigResourceType
from kafkaproto.messages import ConfigRecord
from mockcontroller.metadata.section import ImageSection


class Resource(NamedTuple):
    """What a config belongs to; the empty name is the default of all brokers."""

    type: int
    name: str


ALL_BROKERS = Resource(ConfigResourceType.BROKER, "")


class Configs(ImageSection, Mapping[Resource, Mapping[str, str]]):
    """Values by resource and config name. A resource without any value is not there."""

    def __init__(self, values: Mapping[Resource, Mapping[str, str]] | None = None) -> None:
        self._values = {resource: dict(configs) for resource, configs in (values or {}).items()}

    def __getitem__(self, resource: Resource) -> Mapping[str, str]:
        return self._values[resource]

    def __iter__(self) -> Iterator[Resource]:
        return iter(sorted(self._values))

    def __len__(self) -> int:
        return len(self._values)

    def set_value(self, record: ConfigRecord) -> None:
        """Replay the record. A null takes the value away."""
        resource = Resource(record.resource_type, record.resource_name)
        if record.value is not None:
            self._values.setdefault(resource, {})[record.name] = record.value
        elif resource in self._values:
            self._values[resource].pop(record.name, None)
            if not self._values[resource]:
                del self._values[resource]

    def drop(self, resource: Resource) -> None:
        """Forget the configs of a resource that is gone."""
        self._values.pop(resource, None)

    def clone(self) -> Configs:
        return Configs(self._values)

    def records(self, metadata_version: int) -> Iterator[ConfigRecord]:
        for resource in self:
            for name, value in sorted(self._values[resource].items()):
                yield ConfigRecord(resource_type=resource.type, resource_name=resource.name, name=name, value=value)

    REPLAYS: ClassVar = {"ConfigRecord": set_value}
