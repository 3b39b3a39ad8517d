"""Validates the configs, the metadata log and ``bootstrap.checkpoint`` with the target release's own classes.

No node starts, no config provider runs, and no host name is resolved. Passwords are replaced before Kafka parses them.
What a node checks later is not covered: key stores, JAAS files, free ports, and a plugin's own configs.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Self

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.common.wording import format_count, format_names
from kafkaproto.config.builtin import definitions
from kafkaproto.config.node_listeners import split_list
from kafkaproto.config.node_rules import find_contradictions
from kafkaproto.config.node_rules.node_config import NodeConfig
from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.record_copy import RecordCopy
from kafkaproto.kraft.log_reading.replay import Progress
from kafkaproto.schema.secrets import HIDDEN
from kafkaproto.tools.runner import ToolError
from kafkaupgrade.checks.start_doubts import REPORTERS
from kafkaupgrade.checks.start_replay import StoredConfigs
from kafkaupgrade.checks.static_validation import hide_unknowns, is_whole_file
from kafkaupgrade.facts.cluster import ClusterFacts, Properties
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.facts.verdicts import BinaryVerdicts, Objection
from kafkaupgrade.inspection.input_validator import InputValidator, Rejection
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.inspection.kafka_home import OPTION, start_validator
from kafkaupgrade.inspection.log_facts import describe_position

_RECORDS_PER_PROGRESS_REPORT = 1_000


class BinaryValidation:
    """Runs the target release's validator over the results of an inspection.

    Create it before the inspection, so that an invalid option fails early, and inspect with its ``inputs``, which make
    the inspection keep a copy of the records. All calls block, and raise ``ToolError`` if the validator fails.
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

    def add_verdicts(self, facts: ClusterFacts, directory: MetadataDirectory | None = None) -> ClusterFacts:
        """Return the facts with the validator's objections. Inputs that are unknown are not validated.

        ``directory`` is the source of the facts, unless they come from a running cluster.
        """
        release = self._validator.release
        record_count = format_count(len(self._copy.records), "metadata record")
        self.inputs.on_notice(f"Kafka {release} validates the configs and {record_count}")

        node_objections: dict[int, tuple[Objection, ...]] = {}
        topic_objections: tuple[Objection, ...] = ()
        log_objections: tuple[Objection, ...] = ()
        try:
            for node_id, config in facts.static_configs.items():
                if not isinstance(config.next, Unknown):
                    node_objections[node_id] = self._validate_node(_add_dynamic_reporters(facts, node_id, config.next))
            if not isinstance(facts.dynamic_configs, Unknown):
                topic_objections = self._validate_topics(facts.dynamic_configs)
            if not isinstance(facts.log, Unknown):
                log_objections = self._replay_log()
            bootstrap_objections = self._read_bootstrap(directory)
        except KafkaUnavailable as error:
            raise ToolError(f"{OPTION} {self.inputs.kafka_home}: {error}") from None
        verdicts = BinaryVerdicts(release, node_objections, topic_objections, log_objections, bootstrap_objections)
        return replace(facts, verdicts=verdicts)

    def _read_bootstrap(self, directory: MetadataDirectory | None) -> tuple[Objection, ...] | Unknown:
        if directory is None or not directory.bootstrap_file.exists():
            return Unknown("it is read only with --from, if the directory has it", inherent=True)
        if not os.access(directory.bootstrap_file, os.R_OK):
            # The node's own user may have the permission.
            return Unknown("there is no permission to read it")
        rejections = self._validator.read_bootstrap(directory.bootstrap_file.parent)
        return tuple(Objection(subject=None, reason=directory.describe(rejection.reason)) for rejection in rejections)

    def _validate_node(self, properties: Properties) -> tuple[Objection, ...]:
        values, unknowns = self._split_properties(properties)
        objections = [Objection(name, unknown) for name, unknown in unknowns.items()]
        for rejection in self._validator.validate_node(values):
            doubt = None
            if not rejection.subject:
                doubt = self._find_doubt(properties, unknowns.keys(), rejection.reason)
            if doubt is None:
                objections.append(_convert_rejection(rejection))
            else:
                reason = Unknown(f"{doubt}, Kafka rejects them: {rejection.reason.rstrip('.')}")
                objections.append(Objection(subject=None, reason=reason))
        return tuple(objections)

    def _split_properties(self, properties: Properties) -> tuple[dict[str, str], dict[str, Unknown]]:
        """Return the values to pass to Kafka, and the defined configs whose values are unknown."""
        broker_definitions = definitions("broker", self._validator.release)
        node_config = NodeConfig(hide_unknowns(properties), self._validator.release)
        values: dict[str, str] = {}
        unknowns: dict[str, Unknown] = {}
        for name, value in properties.items():
            # Only the node's own listeners show where a listener name with dots ends.
            key = broker_definitions.key_of(name) or node_config.find_key(name)
            if not isinstance(value, Unknown):
                values[name] = value
            elif key is not None and key.is_sensitive:
                # Kafka checks only whether a sensitive config is set, so a placeholder is enough.
                values[name] = HIDDEN
            elif key is not None:
                unknowns[name] = value
        return values, unknowns

    def _find_doubt(self, properties: Properties, unknown_names: Iterable[str], reason: str) -> str | None:
        """Describe the missing input that may have caused a rejection of the whole config, or return ``None``."""
        if not is_whole_file(properties):
            return "without the rest of the file"

        config = NodeConfig(hide_unknowns(properties), self._validator.release)
        # Running the rules fills ``config.undecided`` with the unknown configs that they read.
        list(find_contradictions(config))
        needed_names = sorted(name for name in unknown_names if name in config.undecided or name in reason)
        if not needed_names:
            return None
        return f"without the unknown {format_names('config', needed_names)}"

    def _validate_topics(self, configs: DynamicConfigs) -> tuple[Objection, ...]:
        """Validate each distinct set of topic configs once, and return one objection per distinct rejection."""
        topics_by_configs: dict[frozenset[tuple[str, str]], list[str]] = {}
        for resource, values in configs.items():
            if resource.type == ConfigResourceType.TOPIC:
                topics_by_configs.setdefault(frozenset(values.items()), []).append(resource.name)

        topics_by_rejection: dict[Rejection, list[str]] = {}
        for config_items, topics in topics_by_configs.items():
            for rejection in self._validator.validate_topic(dict(config_items)):
                topics_by_rejection.setdefault(rejection, []).extend(topics)

        return tuple(
            _convert_rejection(rejection)._replace(topics=tuple(sorted(topics)))
            for rejection, topics in topics_by_rejection.items()
        )

    def _replay_log(self) -> tuple[Objection, ...]:
        objections = []
        for rejection in self._validator.replay(self._iter_records()):
            position = None
            if isinstance(rejection.subject, int):
                record_index = rejection.subject
                offset, _ = self._copy.records[record_index]
                position = describe_position(offset, in_snapshot=record_index < self._copy.snapshot_count)
            objections.append(Objection(position, rejection.reason))
        return tuple(objections)

    def _iter_records(self) -> Iterator[tuple[int, bytes]]:
        """Yield the index and value of each record, and report the progress.

        The pipe to the validator buffers few records, so the progress follows Kafka's replay closely.
        """
        total_bytes = sum(len(value) for _, value in self._copy.records)
        progress = Progress(total_bytes)
        for index, (_, value) in enumerate(self._copy.records):
            yield index, value
            progress.records += 1
            progress.bytes += len(value)
            if progress.records % _RECORDS_PER_PROGRESS_REPORT == 0:
                self.inputs.on_replay_progress(progress)


def _add_dynamic_reporters(facts: ClusterFacts, node_id: int, file: Properties) -> Properties:
    """Return the file with the reporters that a start loads after it, so that the jars are searched for them too."""
    in_file = file.get(REPORTERS, "")
    if isinstance(facts.dynamic_configs, Unknown) or isinstance(in_file, Unknown):
        return file
    stored = StoredConfigs.of(facts.dynamic_configs, node_id)
    dynamic_names = split_list(stored.effective.get(REPORTERS, ""))
    added_names = [name for name in dict.fromkeys(dynamic_names) if name not in split_list(in_file)]
    if not added_names:
        return file
    return {**file, REPORTERS: ",".join(filter(None, [in_file.strip(), *added_names]))}


def _convert_rejection(rejection: Rejection) -> Objection:
    subject = None if rejection.subject is None else str(rejection.subject)
    if rejection.missing_plugin:
        # The node itself may have the plugin, so its absence here proves nothing.
        return Objection(subject, Unknown(f"it names a plugin that is not among the jars of {OPTION}"))
    return Objection(subject, rejection.reason)
