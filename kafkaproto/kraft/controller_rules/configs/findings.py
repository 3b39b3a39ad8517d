"""A config value that is not allowed, with its owner."""

from __future__ import annotations

from typing import NamedTuple

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.config.definitions import Violation
from kafkaproto.kraft.metadata.configs import Resource


class Finding(NamedTuple):
    """A config value that violates a rule."""

    resource: Resource
    """The topic or broker that has the value."""
    static: bool
    """Whether a broker reported the value when it registered, as opposed to a dynamic config."""
    violation: Violation

    @property
    def broker_id(self) -> int | None:
        """The id of the broker that has the value, or ``None`` for a topic or the default of all brokers."""
        resource_type, name = self.resource
        if resource_type == ConfigResourceType.BROKER and name.isascii() and name.isdigit():
            return int(name)
        return None

    @property
    def owner(self) -> str:
        """The resource's name in messages, such as ``topic orders`` or ``broker 1``."""
        resource_type, name = self.resource
        if resource_type == ConfigResourceType.TOPIC:
            return f"topic {name}"
        return f"broker {name}" if name else "the default of all brokers"

    @property
    def reason(self) -> str:
        """A one-line description with the owner, the config, its value unless that is sensitive, and the rule."""
        origin = "static" if self.static else "dynamic"
        return f"{self.owner}, {origin} {self.violation}"

    def as_json(self) -> dict[str, object]:
        """Return the finding as a JSON object."""
        return {
            "owner": self.owner,
            "static": self.static,
            "name": self.violation.config,
            "value": self.violation.value,
            "rules": list(self.violation.rules),
        }
