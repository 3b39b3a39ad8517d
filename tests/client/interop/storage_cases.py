"""Builds the runs of ``kafka-storage format`` and ``info`` on which our tool is compared with Kafka's."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from tests.support.real_kafka.nodes import CLUSTER_ID

from .storage_inputs import (
    BOTH_FORMATTED,
    BROKER,
    CONTROLLER,
    EXISTING_DIRECTORIES,
    FORMAT_OPTIONS,
    INITIAL_CONTROLLERS,
    PROPERTY_CHANGES,
    PROPERTY_COMBINATIONS,
    STATIC,
    STATIC_OBSERVER,
    UNSTABLE,
    VALID_PROPERTIES,
    VOTERS,
    Changes,
)


@dataclass(frozen=True)
class Case:
    """One run of the tool.

    ``changes`` edit a valid server.properties, where None removes a setting and DIR stands for the case's directory.
    ``existing`` maps each log directory that already exists to its meta.properties, if any.
    """

    arguments: Sequence[str]
    changes: Changes = field(default_factory=dict)
    existing: Mapping[str, Mapping[str, str] | None] = field(default_factory=dict)
    cluster_id: str | None = CLUSTER_ID

    def prepare(self, directory: Path) -> list[str]:
        """Create the case's files, and return its full command line."""
        directory.mkdir(parents=True)
        lines = {**VALID_PROPERTIES, **self.changes}
        text = "".join(f"{name}={value}\n" for name, value in lines.items() if value is not None)
        file = directory / "server.properties"
        file.write_text(text.replace("DIR", str(directory)))
        for name, meta in self.existing.items():
            (directory / name).mkdir()
            if meta is not None:
                content = "".join(f"{key}={value}\n" for key, value in meta.items())
                (directory / name / "meta.properties").write_text(content)
        command, *rest = self.arguments
        cluster = [] if self.cluster_id is None or command == "info" else ["-t", self.cluster_id]
        return [command, "-c", str(file), *cluster, *rest]


def list_cases() -> list[Case]:
    """Combine the inputs into cases. `storage_inputs` explains the short options."""
    cases = [Case(["format", *options.split()]) for options in FORMAT_OPTIONS]
    cases += [Case(["format", "-I", voters]) for voters in INITIAL_CONTROLLERS]

    quorum_options = ("", "-s", "-N", f"-I {VOTERS}", "-f kraft.version=0", "-f kraft.version=1", "-r 3.7")
    for changes in (STATIC, BROKER, {**BROKER, **STATIC_OBSERVER}, CONTROLLER, {**CONTROLLER, **STATIC}):
        cases += [Case(["format", *options.split()], changes) for options in quorum_options]

    cases += [Case(["format", "-s"], changes) for changes in PROPERTY_CHANGES]
    cases += [Case(["format", "-N"], changes) for changes in PROPERTY_COMBINATIONS]

    unstable_options = ("-N -r 4.5-IV0", "-N -r 4.5", "-N -f metadata.version=34", "-N -f share.version=3")
    cases += [Case(["format", *options.split()], UNSTABLE) for options in unstable_options]

    cluster_ids = ("", "x", "a b", f"{CLUSTER_ID} ", "0" * 31, None)
    cases += [Case(["format", "-s"], cluster_id=cluster_id) for cluster_id in cluster_ids]

    commands = ("format -s", "format -s -g", "format -N -g", "info", "info -x", "info more", "info -t x")
    for existing in EXISTING_DIRECTORIES:
        cases += [Case(command.split(), existing=existing) for command in commands]

    info_changes = ({"node.id": "2"}, {"process.roles": None}, {"log.dirs": "DIR/d2,DIR/d1"}, {"listeners": None})
    cases += [Case(["info"], changes, existing=BOTH_FORMATTED) for changes in info_changes]
    return cases
