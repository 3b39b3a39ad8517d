"""A config value that is not allowed, with its owner."""

from __future__ import annotations

from typing import NamedTuple

from kafkaproto.config.definitions import Violation
from kafkaproto.constants import ConfigResourceType
from mockcontroller.metadata.configs import Resource


class Finding(NamedTuple):
    """A value that is not allowed.

    ``resource`` says what it belongs to, and ``static`` whether a broker reported it when it registered.
    """

    resource: Resource
    static: bool
    violation: Violation

    @property
    def broker_id(self) -> int | None:
        """``None`` for the config of a topic, and for the default of all brokers."""
        kind, name = self.resource
        return int(name) if kind == ConfigResourceType.BROKER and name.isascii() and name.isdigit() else None

    @property
    def owner(self) -> str:
        """What the value belongs to, as text."""
        kind, name = self.resource
        if kind == ConfigResourceType.TOPIC:
            return f"topic {name}"
        return f"broker {name}" if name else "the default of all brokers"

    @property
    def reason(self) -> str:
        """One line with the node or topic, the config, its value as it may be shown, and the rule."""
        return f"{self.owner}, {'static' if self.static else 'dynamic'} {self.violation}"

    def as_json(self) -> dict[str, object]:
        broken = self.violation
        return {
            "owner": self.owner, "static": self.static, "name": broken.config, "value": broken.value,
            "rules": list(broken.rules),
        }  # fmt: skip
