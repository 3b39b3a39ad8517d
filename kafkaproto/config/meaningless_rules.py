"""Finds the rules that have no meaning for the type of their config, such as a minimum of a boolean.

Such a rule is not applied. A constraints file with one still opens, so its readers report the rule as not checked.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from kafkaproto.config.definitions import ConfigDef
from kafkaproto.config.validators import split_by_meaning
from kafkaproto.config.values import ConfigType


class MeaninglessRule(NamedTuple):
    """A rule of a ``broker`` or ``topic`` config that has no meaning for the config's type."""

    resource: str
    config: str
    type: ConfigType
    rule: str

    @property
    def reason(self) -> str:
        """Why the rule can't be checked."""
        subject = f'the rule "{self.rule}" of the {self.resource} config {self.config}'
        return f"{subject} has no meaning for the type {self.type.name}"

    @property
    def text(self) -> str:
        """A one-line description with the rule, its config and the consequence."""
        return f"{self.reason}, and is not checked"

    def as_json(self) -> dict[str, object]:
        """Return the rule as a JSON object with the keys of an audit's other omissions."""
        return {"nodeId": None, "names": [self.config], "reason": self.reason}


def find_meaningless_rules(resource: str, configs: ConfigDef, level: int | None = None) -> Iterator[MeaninglessRule]:
    """Yield the meaningless rules that apply at a metadata.version, or at any if ``level`` is ``None``."""
    for key in configs.keys.values():
        constraints = key.mv_validators.values() if level is None else [key.mv_validator_at(level)]
        for validator in (key.validator, *constraints):
            if validator is not None:
                _, parts = split_by_meaning(validator, key.type)
                yield from (MeaninglessRule(resource, key.name, key.type, part.rule) for part in parts)
