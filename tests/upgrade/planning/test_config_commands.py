"""A suggested ``kafka-configs`` command makes exactly the intended changes, or the changes are manual work."""

import json
import os
import subprocess
import sysconfig

import pytest

from kafkaproto.client import ConfigChange, ConfigResourceType
from kafkaproto.client import Resource as ClientResource
from kafkaproto.client.blocking import AdminClient
from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.kraft.diagnosis.config_advice import advise_config_change
from kafkaproto.kraft.metadata.configs import ALL_BROKERS
from kafkaproto.messages import ConfigRecord
from mockcontroller import running
from tests.support.commands.command_lines import run_line

REPORTERS = "metric.reporters"


@pytest.fixture
def mock():
    """A node of Kafka 3.9, which still accepts an empty entry in a list."""
    with running(release="3.9", behaviour="vanilla", broker_listen="127.0.0.1:0") as mock:
        yield mock


def set_cluster_config(mock, name, value):
    with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
        admin.alter_configs(ClientResource(ConfigResourceType.BROKER, ""), [ConfigChange(name, value)])


def print_plan(mock, output_format):
    return run_line(f"kafka-upgrade plan -C {mock.bootstrap} --release-version 4.4 --format {output_format}").out


def run_in_shell(line):
    environment = os.environ | {"PATH": os.pathsep.join([sysconfig.get_path("scripts"), os.defpath])}
    return subprocess.run(["sh", "-c", line], env=environment, stdout=subprocess.PIPE, text=True, check=True).stdout


@pytest.mark.extended
@pytest.mark.parametrize(
    ("output_format", "value", "corrected"),
    [
        ("text", "com.example.A,com.example.B,", "com.example.A,com.example.B"),
        ("text", "com.example.A,,log.retention.ms=1", "com.example.A,log.retention.ms=1"),
        ("markdown", "a = 'b' \"$c\" \\n é,", "a = 'b' \"$c\" \\n é"),
    ],
)
def test_printed_command_writes_only_the_corrected_value(mock, output_format, value, corrected):
    set_cluster_config(mock, REPORTERS, value)
    (command,) = [line for line in print_plan(mock, output_format).splitlines() if "--entity-default" in line]
    record_count = len(mock.records)

    run_in_shell(command)

    written = [record for record in mock.records[record_count:] if isinstance(record, ConfigRecord)]
    assert [(record.name, record.value) for record in written] == [(REPORTERS, corrected)]


@pytest.mark.parametrize("corrected", ["a],log.retention.ms=[1", "a\nb", "a\u200bb"])
def test_value_that_no_command_line_carries_gets_a_manual_step(mock, corrected):
    set_cluster_config(mock, REPORTERS, f"{corrected},")

    step = json.loads(print_plan(mock, "json"))["plan"][0]

    assert step["kind"] == "operator"
    assert step["command"] is None
    line = f'"{REPORTERS}": {json.dumps(corrected)}'
    assert line in step["about"].splitlines()
    assert f" {line}\n" in print_plan(mock, "text")


@pytest.mark.parametrize(
    "changes",
    [
        {"a": "["},
        {"a": "]"},
        {"a": " b"},
        {"a": "b "},
        {"a": "b\tc"},
        {"a=1,b": "2"},
        {"a,b": None},
        {"a": "'" * 30_000},
    ],
    ids=lambda changes: repr(changes)[:20],
)
def test_changes_that_the_tool_would_misread_get_no_command(changes):
    advice = advise_config_change("", ALL_BROKERS, changes, remedies.Connection())

    assert advice.commands == ()
    assert advice.text.startswith("change the configs of all brokers")
    with pytest.raises(ValueError, match="cannot carry"):
        remedies.alter_configs(ALL_BROKERS, changes)


def test_command_for_many_topics_keeps_braces_in_a_value():
    command = remedies.alter_topics(["orders"], {"a": "{},{{}}"}, remedies.Connection())

    # No topic config accepts braces, so the arguments are printed instead.
    arguments = run_in_shell(command.replace("kafka-configs", "echo")).split()

    assert arguments[-3:] == ["--entity-name=orders", "--add-config", "a=[{},{{}}]"]
