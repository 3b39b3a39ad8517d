"""For random values and topic names, the printed commands of a config fix make exactly the intended changes."""

import os
import random
import string
import subprocess
import sysconfig

import pytest

from kafkaproto.client import ConfigChange, NewTopic
from kafkaproto.client import Resource as ClientResource
from kafkaproto.client.blocking import AdminClient
from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaproto.messages import ConfigRecord
from kafkaupgrade.planning.config_steps import plan_config_fixes
from kafkaupgrade.rendering.step_items import format_steps
from kafkaupgrade.text import document
from mockcontroller import running
from tests.support import seeding
from tests.support.plan_texts import is_command

# Each command starts a process.
pytestmark = [pytest.mark.pure, pytest.mark.sanitized, pytest.mark.extended]

ROUNDS = 2 * seeding.ROUNDS
FRAGMENTS = (*"a1 ,='\"\\$`;&|<>*?#!~%(){}-é😀", "{}", "$(echo x)", ",log.retention.ms=1", "--help", "\\n")
UNCARRIED_FRAGMENTS = ("[", "]", "\n", "\t", "\u200b")
TOPIC_VALUES = {
    "cleanup.policy": ("compact,delete", "compact, delete", "delete"),
    "leader.replication.throttled.replicas": ("*", "0:1,1:2", ""),
    "retention.bytes": ("-1", "1024"),
}


def generate_value(rng):
    fragments = rng.choices(FRAGMENTS, k=rng.randint(0, 8))
    if rng.random() < 0.1:
        fragments.append(rng.choice(UNCARRIED_FRAGMENTS))
    return "".join(rng.sample(fragments, len(fragments)))


def generate_topic(rng, number):
    prefix = rng.choice(["", "-", "--", "-n", ".", "_"])
    characters = rng.choices(string.ascii_letters + "._-", k=rng.choice([0, 5, 240]))
    return Resource(ConfigResourceType.TOPIC, f"{prefix}{''.join(characters)}{number}")


def run_fixes(mock, fixes, rng):
    """Run each command as the text or the JSON has it, and return the configs that were written."""
    steps = plan_config_fixes(fixes, remedies.Connection(("--bootstrap-server", mock.bootstrap_server)))
    environment = os.environ | {"PATH": os.pathsep.join([sysconfig.get_path("scripts"), os.defpath])}
    record_count = len(mock.records)
    for step in steps:
        for line in filter(is_command, document.render_text([format_steps([step])], width=100)):
            arguments = rng.choice([["sh", "-c", line], ["sh", "-c", step.command], step.as_json()["commandArgs"]])
            subprocess.run(arguments, env=environment, check=True, timeout=120)
    written = {}
    for record in mock.records[record_count:]:
        if isinstance(record, ConfigRecord):
            written.setdefault(Resource(record.resource_type, record.resource_name), {})[record.name] = record.value
    return written


@pytest.fixture
def mock():
    with running(release="3.9", behaviour="vanilla", broker_listen="127.0.0.1:0") as mock:
        yield mock


@pytest.mark.parametrize("round_number", range(ROUNDS))
def test_value_is_written_exactly_or_left_to_the_operator(mock, seed, round_number):
    rng = random.Random(f"{seed}/{round_number}")
    for number in range(6):
        fix = {f"plugin.{number}.{name}": generate_value(rng) for name in "abc"[: rng.randint(1, 3)]}
        is_manual = any(value != value.strip() or set(value) & set(UNCARRIED_FRAGMENTS) for value in fix.values())
        assert run_fixes(mock, {ALL_BROKERS: fix}, rng) == ({} if is_manual else {ALL_BROKERS: fix})


@pytest.mark.parametrize("round_number", range(ROUNDS))
def test_exactly_the_named_topics_change(mock, seed, round_number, monkeypatch):
    # Two long names then need separate commands.
    monkeypatch.setattr(remedies, "_MAX_TOPIC_LIST_BYTES", 300)
    rng = random.Random(f"{seed}/{round_number}")
    untouched, separate, *grouped = [generate_topic(rng, number) for number in range(7)]
    with AdminClient(bootstrap_servers=mock.bootstrap_server) as admin:
        for topic in (untouched, separate, *grouped):
            admin.create_topics([NewTopic(topic.name)])
            admin.alter_configs(ClientResource(*topic), [ConfigChange("retention.ms", "1")])
    fix = {name: rng.choice(values) for name, values in TOPIC_VALUES.items()}
    fixes = {separate: fix} | dict.fromkeys(grouped, fix | {"retention.ms": None})
    assert run_fixes(mock, fixes, rng) == fixes
