"""Compares our ``kafka-storage`` with Kafka's on the command lines that need no config file.

The exit code and stdout must match. The wording on stderr may differ. Covers C6 of docs/dev/requirements.md.
"""

from __future__ import annotations

import re

from kafkaproto.protocol.releases import release_facts
from mockcontroller.testing.plugin import GetKafkaTools
from tests.support.real_kafka.nodes import CLUSTER_ID
from tests.support.releases import NEWEST, NEWEST_RELEASE

from .storage_runs import run_kafka_tool, run_our_tool

RELEASE_ARGUMENTS = (
    # Not a version.
    "",
    "abc",
    # Surrounding spaces.
    " 4.0",
    "4.0 ",
    "4.0-IV3 ",
    # A number instead of a name.
    "-1",
    "25",
    "33",
    "4",
    # Below the oldest supported level.
    "3.0-IV1",
    "3.2",
    "3.3-IV0",
    # Valid releases.
    "3.3",
    "4.0",
    # Missing or extra components.
    "4.",
    "4.0.",
    "4.0..",
    "4.0..1",
    "4.0.0",
    "4.0.1",
    "4.0.1.2",
    "4.0.x",
    # A malformed IV suffix.
    "4.0-IV",
    "4.0-IV3.1",
    "4.0-iv3",
    # Above the latest stable level.
    "4.5",
    "4.5-IV1",
    "9.9",
)
FEATURE_ARGUMENTS = (
    # A missing name or level.
    "",
    "=",
    "=1",
    "group.version",
    "group.version=",
    # An unknown feature.
    "Group.version=1",
    "nope=0",
    "nope=1",
    # Unusual spellings of level 1.
    "group.version=+1",
    "group.version=01",
    " group.version = 1 ",
    "group.version=\u0661",
    # A level that is not an int16.
    "group.version=1.0",
    "group.version=1=2",
    "group.version=99999",
    "group.version=x",
)
OTHER_ARGUMENTS = (
    # A missing or unknown command.
    "",
    "nope",
    # An omitted option or value.
    "format",
    "info",
    "version-mapping",
    "version-mapping -r",
    "feature-dependencies",
    "feature-dependencies -f",
    f"format -t {CLUSTER_ID} -s",
    # Abbreviated commands and options.
    "version",
    "f",
    "random x",
    "version-map",
    "version-mapping --release 4.0",
    "feature -f group.version=1",
    "feature-dependencies --feat group.version=1",
    # An unexpected argument.
    "random-uuid x",
    "-c x",
    "version-mapping x",
    "version-mapping -f a=1",
    "version-mapping -x",
    "feature-dependencies -f group.version=1 share.version=1",
    # A value that is attached to its option.
    "version-mapping -r4.0",
    "version-mapping --release-version=4.0",
    # A repeated option.
    "version-mapping -r 4.0 -r 4.1",
    "feature-dependencies --feature group.version=1 --feature=share.version=1",
    "feature-dependencies -f group.version=1 -f group.version=1",
    "feature-dependencies -f nope=1 -f group.version=1",
    "feature-dependencies -f group.version=1 -f nope=1",
    # A config file that does not exist.
    "info -c /none/there",
    "format -c /none/there -s",
)
# Both ranges exceed the valid levels at each end. In Kafka 4.4, metadata.version ends at 34 and no other feature has 3.
METADATA_LEVELS = range(-1, 37)
FEATURE_LEVELS = range(-1, 5)


def list_lookups() -> list[list[str]]:
    """List the command lines that need no config file, with every valid name and level and some invalid ones."""
    facts = release_facts(NEWEST_RELEASE)
    names = [*RELEASE_ARGUMENTS, *(level.version for level in facts.metadata_versions)]
    names += sorted({level.release for level in facts.metadata_versions})
    levels = [*FEATURE_ARGUMENTS, *(f"metadata.version={level}" for level in METADATA_LEVELS)]
    levels += [f"{name}={level}" for name in facts.features for level in FEATURE_LEVELS]
    return [
        *(["version-mapping", "-r", name] for name in names),
        *(["feature-dependencies", "-f", level] for level in levels),
        *(line.split() for line in OTHER_ARGUMENTS),
    ]


def test_lookups_match_kafka(kafka_tools: GetKafkaTools) -> None:
    lookups = list_lookups()
    assert len(lookups) > 150, "the generated cases are missing"
    kafka_results = run_kafka_tool(kafka_tools(NEWEST), lookups)
    for arguments, expected in zip(lookups, kafka_results, strict=True):
        assert run_our_tool(arguments) == expected, arguments


def test_help_options_behave_as_in_kafka(kafka_tools: GetKafkaTools) -> None:
    """The help text is our own, so only its presence on stdout and the exit code are compared."""
    command_lines = [["-h"], ["--help"], ["info", "-h"], ["format", "-h"], ["version-mapping", "-h"]]
    kafka_results = run_kafka_tool(kafka_tools(NEWEST), command_lines)
    for arguments, (kafka_code, kafka_output) in zip(command_lines, kafka_results, strict=True):
        code, output = run_our_tool(arguments)
        assert code == kafka_code
        assert bool(output) == bool(kafka_output)


def test_random_uuid_has_the_same_form_as_kafkas(kafka_tools: GetKafkaTools) -> None:
    uuid = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_-]{21}\n")
    kafka_result = kafka_tools(NEWEST).storage("random-uuid")
    code, output = run_our_tool(["random-uuid"])
    assert code == kafka_result.returncode
    assert uuid.fullmatch(output)
    assert uuid.fullmatch(kafka_result.stdout)


def test_comparison_detects_different_results(kafka_tools: GetKafkaTools) -> None:
    command_lines = [["version-mapping"], ["version-mapping", "-r", "4.0"], []]
    latest_mapping, mapping_of_4_0, usage_error = run_kafka_tool(kafka_tools(NEWEST), command_lines)

    assert latest_mapping.exit_code == mapping_of_4_0.exit_code == 0
    assert usage_error.exit_code == 1
    assert len({latest_mapping.stdout, mapping_of_4_0.stdout, usage_error.stdout}) == len(command_lines)
    assert run_our_tool(["version-mapping"]) != mapping_of_4_0
