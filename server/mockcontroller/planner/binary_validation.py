"""Lets the target's own binaries validate the nodes' configs, the topic configs and the metadata log."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Self

from kafkaproto.config.builtin import definitions
from kafkaproto.config.node_rules import find_contradictions
from kafkaproto.config.node_rules.node_config import NodeConfig
from kafkaproto.constants import ConfigResourceType
from kafkaproto.secrets import HIDDEN
from kafkaproto.tools.runner import ToolError
from mockcontroller.planner.inputs import Inputs
from mockcontroller.planner.kafka_home import OPTION, start_validator
from mockcontroller.planner.log_facts import describe_position
from mockcontroller.real_kafka.errors import KafkaUnavailable
from mockcontroller.real_kafka.input_validator import InputValidator, Rejection
from mockcontroller.storage.record_copy import RecordCopy
from mockcontroller.storage.replay import Progress
from mockcontroller.upgrade.facts import ClusterFacts, DynamicConfigs, Properties
from mockcontroller.upgrade.goal import Goal
from mockcontroller.upgrade.static_validation import hide_unknowns, is_whole_file
from mockcontroller.upgrade.unknown import Unknown
from mockcontroller.upgrade.verdicts import BinaryVerdicts, Objection
from mockcontroller.upgrade.wording import format_count, format_names

_RECORDS_PER_REPORT = 1_000


class BinaryValidation:
    """Made before an inspection, so that an invalid option fails first. Calls block, and raise ``ToolError``.

    ``inputs`` are those to inspect with: they make the inspection keep its records.
    """

    def __init__(self, inputs: Inputs) -> None:
        assert inputs.kafka_home is not None
        self._copy = RecordCopy()
        self.inputs = replace(inputs, record_copy=self._copy)
        release = Goal(release_version=inputs.release_version).release
        self._validator: InputValidator = start_validator(inputs.kafka_home, release)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self._validator.close()

    def add_verdicts(self, facts: ClusterFacts) -> ClusterFacts:
        release = self._validator.release
        self.inputs.on_notice(
            f"Kafka {release} validates the configs and {format_count(len(self._copy.records), 'metadata record')}"
        )
        try:
            nodes = {
                node_id: self._validate_node(config.next)
                for node_id, config in facts.static_configs.items()
                if not isinstance(config.next, Unknown)
            }
            topics = () if isinstance(facts.dynamic_configs, Unknown) else self._validate_topics(facts.dynamic_configs)
            log = () if isinstance(facts.log, Unknown) else self._replay_log()
        except KafkaUnavailable as error:
            raise ToolError(f"{OPTION} {self.inputs.kafka_home}: {error}") from None
        return replace(facts, verdicts=BinaryVerdicts(release, nodes, topics, log))

    def _validate_node(self, properties: Properties) -> tuple[Objection, ...]:
        configs = definitions("broker", self._validator.release)
        node_config = NodeConfig(hide_unknowns(properties), self._validator.release)
        known: dict[str, str] = {}
        unknowns: dict[str, Unknown] = {}
        for name, value in properties.items():
            # Only the node's own listeners show where a listener name with dots ends.
            key = configs.key_of(name) or node_config.find_key(name)
            if not isinstance(value, Unknown):
                known[name] = value
            elif key is not None and key.is_sensitive:
                # Kafka checks only whether it is set.
                known[name] = HIDDEN
            elif key is not None:
                unknowns[name] = value
        objections = [Objection(name, unknown) for name, unknown in unknowns.items()]
        for rejection in self._validator.validate_node(known):
            doubt = None if rejection.subject else self._find_doubt(properties, unknowns.keys(), rejection.reason)
            if doubt is None:
                objections.append(_convert(rejection))
            else:
                objections.append(
                    Objection(None, Unknown(f"{doubt}, Kafka rejects them: {rejection.reason.rstrip('.')}"))
                )
        return tuple(objections)

    def _find_doubt(self, properties: Properties, unknown_names: Iterable[str], reason: str) -> str | None:
        """Why a contradiction may only follow from what Kafka was not given."""
        if not is_whole_file(properties):
            return "without the rest of the file"
        config = NodeConfig(hide_unknowns(properties), self._validator.release)
        list(find_contradictions(config))
        needed = sorted(name for name in unknown_names if name in config.undecided or name in reason)
        return f"without the unknown {format_names('config', needed)}" if needed else None

    def _validate_topics(self, configs: DynamicConfigs) -> tuple[Objection, ...]:
        """Topics with the same configs share one request, and those with the same rejection one objection."""
        topics_by_configs: dict[frozenset[tuple[str, str]], list[str]] = {}
        for owner, values in configs.items():
            if owner.type == ConfigResourceType.TOPIC:
                topics_by_configs.setdefault(frozenset(values.items()), []).append(owner.name)
        topics_by_rejection: dict[Rejection, list[str]] = {}
        for items, topics in topics_by_configs.items():
            for rejection in self._validator.validate_topic(dict(items)):
                topics_by_rejection.setdefault(rejection, []).extend(topics)
        return tuple(
            _convert(rejection)._replace(topics=tuple(sorted(topics)))
            for rejection, topics in topics_by_rejection.items()
        )

    def _replay_log(self) -> tuple[Objection, ...]:
        objections = []
        for rejection in self._validator.replay(self._iter_records()):
            position = None
            if isinstance(rejection.subject, int):
                offset, _ = self._copy.records[rejection.subject]
                position = describe_position(offset, in_snapshot=rejection.subject < self._copy.snapshot_count)
            objections.append(Objection(position, rejection.reason))
        return tuple(objections)

    def _iter_records(self) -> Iterator[tuple[int, bytes]]:
        """Each value with its index. The pipe holds few of them, so this advances as Kafka does."""
        progress = Progress(sum(len(value) for _, value in self._copy.records))
        for index, (_, value) in enumerate(self._copy.records):
            yield index, value
            progress.records += 1
            progress.bytes += len(value)
            if progress.records % _RECORDS_PER_REPORT == 0:
                self.inputs.on_replay_progress(progress)


def _convert(rejection: Rejection) -> Objection:
    name = None if rejection.subject is None else str(rejection.subject)
    if rejection.missing_plugin:
        return Objection(name, Unknown(f"it names a plugin that is not among the jars of {OPTION}"))
    return Objection(name, rejection.reason)
