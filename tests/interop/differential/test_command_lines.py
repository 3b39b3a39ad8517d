"""Runs generated command lines through our five tools and Kafka 4.4.0's, each side with a real cluster of its own.

Both must give the same exit code and output, append the same records to the metadata log, and format directories with
the same records. docs/reference/tools.md lists the intended differences.
"""

import random
import shlex
from collections import Counter

import pytest

from tests.interop.differential.command_lines import CREDENTIALS, DIRECTORY_ID, draw_command_lines
from tests.interop.differential.tool_side import running_sides
from tests.support.seeding import ROUNDS, SEED

RANDOM_LINE_COUNT = 70 * ROUNDS
TIMEOUT_S = 300 + RANDOM_LINE_COUNT
"""Five minutes, and a second for each random line."""
KAFKA_CONFIGS_REGRESSIONS = (
    # Several configs in one option, and repeated options.
    "--alter --topic t --add-config retention.ms=1000,retention.bytes=5",
    "--alter --topic t --delete-config retention.ms --delete-config retention.bytes",
    "--alter --topic t --add-config retention.ms=1 --add-config retention.bytes=1",
    "--alter --entity-type topics --entity-name nosuch --entity-name t --add-config retention.ms=1",
    # Adding and deleting a client's only quota.
    "--alter --client app --add-config producer_byte_rate=1",
    "--alter --client app --delete-config producer_byte_rate",
    # Adding a credential, describing it with single-dash options, and deleting it.
    "--alter --user alice --add-config SCRAM-SHA-256=[password=x]",
    "-describe -user alice",
    "--alter --user alice --delete-config SCRAM-SHA-256",
)


def classify(outcome):
    if outcome.exit_code != 0:
        return "rejected"
    if outcome.appended_records or outcome.formatted_records:
        return "changed"
    return "read"


def rejects_upgrade_to_level_0(outcome):
    """Only Kafka's tool rejects that without a request, as docs/reference/tools.md says."""
    return outcome.exit_code != 0 and "maxVersionLevel:0" in outcome.stderr


def list_command_lines():
    """Return the regressions, a format command for each SCRAM credential, and the random lines."""
    lines = [["kafka-configs", "--bootstrap-server", "{broker}", *line.split()] for line in KAFKA_CONFIGS_REGRESSIONS]
    format_command = ("kafka-storage", "format", "-c", "{dir}/node", "-t", DIRECTORY_ID, "-s")
    lines += [[*format_command, "-S", f"SCRAM-SHA-256=[{fields}]"] for fields in CREDENTIALS]
    lines += draw_command_lines(random.Random(SEED), RANDOM_LINE_COUNT)
    return lines


@pytest.mark.timeout(TIMEOUT_S)
def test_command_lines_have_the_same_outcome_as_with_kafkas_tools(kafka_tools):
    lines = list_command_lines()
    counts = Counter()
    differences = []
    with running_sides(kafka_tools) as (java, python):
        for line in lines:
            expected = java.run_line(line)
            if rejects_upgrade_to_level_0(expected):
                continue
            actual = python.run_line(line)
            counts[classify(expected)] += 1
            if actual != expected:
                differences.append(f"{shlex.join(line)}\n  Kafka: {expected}\n  ours: {actual}")

    print(f"\nseed {SEED}: {counts.total()} of {len(lines)} lines compared, {dict(counts)}")
    assert not differences, "\n".join(differences)
    assert counts.keys() == {"rejected", "changed", "read"}, "the lines must cover every kind of outcome"
