"""The dynamic configs of a cluster, with the indexes that keep a plan's repeated checks cheap."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from types import MappingProxyType

from kafkaproto.common.constants import MIN_INSYNC_REPLICAS, ConfigResourceType
from kafkaproto.config.builtin import definitions
from kafkaproto.config.definitions import Violation
from kafkaproto.kraft.metadata.configs import Resource
from kafkaupgrade.facts.config_history import ConfigHistory
from kafkaupgrade.facts.node_settings import parse_min_isr


class DynamicConfigs(Mapping[Resource, Mapping[str, str]]):
    """The configs in the metadata log, by resource."""

    def __init__(
        self,
        values: Mapping[Resource, Mapping[str, str]],
        *,
        unchanged_ms: Mapping[int, int] | None = None,
        history: ConfigHistory | None = None,
    ) -> None:
        self.history = history
        """The recent changes, if they were read."""
        self.unchanged_ms = MappingProxyType(dict(unchanged_ms or {}))
        """The least time for which a broker has been registered with its present configs, by id, if that is known."""
        self._values = {resource: MappingProxyType(dict(configs)) for resource, configs in values.items()}
        self._invalid_by_release: dict[str, list[tuple[Resource, Violation]]] = {}

    def __getitem__(self, resource: Resource) -> Mapping[str, str]:
        return self._values[resource]

    def __iter__(self) -> Iterator[Resource]:
        return iter(self._values)

    def __len__(self) -> int:
        return len(self._values)

    def find_owners(self, name: str) -> tuple[Resource, ...]:
        """Return the resources that set this config.

        Rules call this at each planned restart, so it uses an index instead of scanning all topics.
        """
        return self._owners.get(name, ())

    def find_invalid_topic_values(self, release: str) -> Sequence[tuple[Resource, Violation]]:
        """Return each topic and value that the release rejects. The release must be 3.7 or later.

        The result is cached, so that all restarts of a plan share it.
        """
        if release not in self._invalid_by_release:
            self._invalid_by_release[release] = self._validate_topic_values(release)
        return self._invalid_by_release[release]

    def _validate_topic_values(self, release: str) -> list[tuple[Resource, Violation]]:
        topic_definitions = definitions("topic", release)
        invalid_values = []
        defined_names = set(topic_definitions.keys)
        for name in sorted(defined_names.intersection(self._owners)):
            topics = [owner for owner in self._owners[name] if owner.type == ConfigResourceType.TOPIC]

            # Many topics share a value, so each distinct value is validated only once.
            distinct_values = {self._values[topic][name] for topic in topics}
            violations_by_value = {}
            for value in distinct_values:
                # A value has at most one violation, which names every violated rule.
                for violation in topic_definitions.violations(name, value, metadata_version=None):
                    violations_by_value[value] = violation
            if not violations_by_value:
                continue

            for topic in topics:
                value = self._values[topic][name]
                if value in violations_by_value:
                    invalid_values.append((topic, violations_by_value[value]))
        return invalid_values

    @cached_property
    def broker_min_isrs(self) -> Mapping[str, int | None]:
        """The dynamic min.insync.replicas by broker id, where the empty id holds the cluster-wide value.

        An invalid value is ``None``. The mapping is cached, because each planned restart looks up every broker.
        """
        owners = (owner for owner in self.find_owners(MIN_INSYNC_REPLICAS) if owner.type == ConfigResourceType.BROKER)
        return {owner.name: parse_min_isr(self._values[owner][MIN_INSYNC_REPLICAS]) for owner in owners}

    @cached_property
    def _owners(self) -> Mapping[str, tuple[Resource, ...]]:
        """The resources that set each config, by config name."""
        owners: dict[str, list[Resource]] = {}
        for resource, configs in self._values.items():
            for name in configs:
                owners.setdefault(name, []).append(resource)
        return {name: tuple(resources) for name, resources in owners.items()}
