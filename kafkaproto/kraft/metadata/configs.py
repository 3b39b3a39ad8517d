"""Dynamic configs (ConfigRecord, key 4) by resource."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, ClassVar, NamedTuple, Self

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.metadata.address_redaction import redact_config
from kafkaproto.kraft.metadata.section import ImageSection
from kafkaproto.kraft.metadata.shared_dict import SharedDict
from kafkaproto.messages import ConfigRecord

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.index import Index


class Resource(NamedTuple):
    """A config resource. The broker with the empty name is the cluster default."""

    type: int
    name: str


ALL_BROKERS = Resource(ConfigResourceType.BROKER, "")


class Configs(ImageSection, Mapping[Resource, Mapping[str, str]]):
    """Config values by resource and config name. A resource without any value has no entry."""

    def __init__(self, values: Mapping[Resource, Mapping[str, str]] | None = None) -> None:
        self._values = SharedDict[Resource, dict[str, str]](dict.copy)
        self._resources_by_type: Index[Resource] | None = None
        for resource, configs in (values or {}).items():
            self._values[resource] = dict(configs)

    def __getitem__(self, resource: Resource) -> Mapping[str, str]:
        return self._values[resource]

    def __iter__(self) -> Iterator[Resource]:
        return iter(sorted(self._values))

    def __len__(self) -> int:
        return len(self._values)

    def get_values(self, resource: Resource) -> Mapping[str, str]:
        """Return the values of a resource by config name, which may be none."""
        return self._values.get(resource, {})

    def list_resources(self, resource_type: int) -> list[Resource]:
        """Return the resources of a type that have values, in ascending order."""
        if self._resources_by_type is None:
            # Imported only here, because most mocks never search.
            from kafkaproto.kraft.metadata.index import Index

            self._resources_by_type = Index(self._values, lambda resource: [resource.type])
        return sorted(self._resources_by_type.find(resource_type))

    def set_value(self, record: ConfigRecord) -> None:
        """Set the record's config, or delete the config if the value is null."""
        resource = Resource(record.resource_type, record.resource_name)
        if record.value is not None:
            self._values.writable(resource, default={})[record.name] = record.value
            if self._resources_by_type is not None:
                self._resources_by_type.add(resource)
        elif resource in self._values:
            self._values.writable(resource).pop(record.name, None)
            if not self._values[resource]:
                self.drop(resource)

    def drop(self, resource: Resource) -> None:
        """Remove all configs of the resource."""
        self._values.discard(resource)
        if self._resources_by_type is not None:
            self._resources_by_type.discard(resource)

    def edit_values(self, edit: Callable[[int, str, str], str]) -> None:
        """Replace each value by the result of ``edit``, which gets the resource type, the name and the value."""
        for resource in list(self._values):
            configs = self._values[resource]
            self._values[resource] = {name: edit(resource.type, name, value) for name, value in configs.items()}

    def leave_addresses_out(self) -> None:
        """Redact the addresses that dynamic configs advertise: see ``address_redaction``."""
        self.edit_values(lambda _, name, value: redact_config(name, value))

    def clone(self) -> Configs:
        copy = Configs()
        copy._values = self._values.clone()
        return copy

    def records(self, metadata_version: int) -> Iterator[ConfigRecord]:
        return self._iter_records(self)

    def unshared_records(self, other: Self, metadata_version: int) -> Iterator[ConfigRecord]:
        return self._iter_records(self._values.unshared_keys(other._values))

    def _iter_records(self, resources: Iterable[Resource]) -> Iterator[ConfigRecord]:
        for resource in resources:
            for name, value in sorted(self._values[resource].items()):
                yield ConfigRecord(resource_type=resource.type, resource_name=resource.name, name=name, value=value)

    REPLAYS: ClassVar = {"ConfigRecord": set_value}
