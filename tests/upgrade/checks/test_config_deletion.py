"""The advice deletes an invalid config only if it can name the valid value that then applies."""

import pytest

from kafkaproto.config.constraints import Constraint, Constraints
from kafkaproto.config.validators import at_least, at_most, empty, in_list
from kafkaproto.kraft.controller_rules.configs.rules import build_rules
from kafkaproto.kraft.controller_rules.features import Update
from kafkaproto.kraft.diagnosis.blockers import UpgradeContext, find_blockers
from kafkaproto.kraft.metadata.brokers import Brokers
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from tests.support.commands.command_lines import run_line
from tests.support.kraft.contexts import ACTIVE, RANGES_4_4, build_broker, build_context, build_image
from tests.support.mocks.config_logs import alter
from tests.support.mocks.config_requests import BROKER, SET, TOPIC
from tests.support.upgrade.kafka_upgrade_runs import plan_as_json
from tests.upgrade.config_records import build_config

LEVEL = 29
UNKNOWN = {}
"""The static configs of a broker that reports none."""
DEFAULTS = {"num.io.threads": "8"}
"""The static configs of a broker that reports only another config."""
ONE_HOUR = {"log.retention.hours": "1"}

SHORT_RETENTION = (TOPIC, "t", "retention.ms", "7")
MINIMUM = Constraint("retention.ms", LEVEL, at_least(1000), "topic")
BROKER_MINIMUM = Constraint("log.retention.ms", LEVEL, at_least(1000))
TWO_HOURS = Constraint("retention.ms", LEVEL, at_least(7_200_000), "topic")


def build_report(constraints, configs, static_configs):
    brokers = [build_broker(node_id, RANGES_4_4) for node_id in range(1, len(static_configs) + 1)]
    image = build_image(*brokers, *(build_config(*config) for config in configs))
    registrations = {}
    for (node_id, broker), values in zip(image.brokers.items(), static_configs, strict=True):
        registrations[node_id] = broker._replace(static_configs=tuple(values.items()))
    image.brokers = Brokers(registrations)
    context = UpgradeContext(frozenset({ACTIVE}), rules=build_rules(Constraints(tuple(constraints))), topic_names=["t"])
    return find_blockers(build_context(image), [Update("metadata.version", LEVEL)], context)


CASES = {
    "default without brokers": ([MINIMUM], [SHORT_RETENTION], [], "retention.ms=604800000 applies"),
    "default": ([MINIMUM], [SHORT_RETENTION], [DEFAULTS], "retention.ms=604800000 applies"),
    "static value in hours": ([MINIMUM], [SHORT_RETENTION], [ONE_HOUR, ONE_HOUR], "retention.ms=3600000 applies"),
    "invalid static value": ([TWO_HOURS], [SHORT_RETENTION], [ONE_HOUR], None),
    "brokers that differ": ([MINIMUM], [SHORT_RETENTION], [ONE_HOUR, DEFAULTS], None),
    "unknown static configs": ([MINIMUM], [SHORT_RETENTION], [DEFAULTS, UNKNOWN], None),
    "cluster-wide value": (
        [MINIMUM], [SHORT_RETENTION, (BROKER, "", "log.retention.ms", "5000")], [UNKNOWN], "retention.ms=5000 applies"
    ),
    "invalid cluster-wide value": ([MINIMUM], [SHORT_RETENTION, (BROKER, "", "log.retention.ms", "5")], [], None),
    "constraint of the broker config": (
        [BROKER_MINIMUM], [SHORT_RETENTION, (BROKER, "", "log.retention.ms", "5")], [], None
    ),
    "invalid default": (
        [Constraint("cleanup.policy", LEVEL, in_list(["compact"]), "topic")],
        [(TOPIC, "t", "cleanup.policy", "compact,delete")], [], None,
    ),
    "topic config without a synonym": (
        [Constraint("leader.replication.throttled.replicas", LEVEL, empty(), "topic")],
        [(TOPIC, "t", "leader.replication.throttled.replicas", "*")], [UNKNOWN],
        "leader.replication.throttled.replicas is empty",
    ),
    "broker's own value": (
        [BROKER_MINIMUM], [(BROKER, "1", "log.retention.ms", "5")], [ONE_HOUR, UNKNOWN],
        "log.retention.ms=3600000 applies",
    ),
    "value that topics would inherit": ([TWO_HOURS], [(BROKER, "", "log.retention.ms", "5")], [ONE_HOUR], None),
    "config in hours": (
        [Constraint("log.retention.hours", LEVEL, at_most(200)), TWO_HOURS],
        [(BROKER, "", "log.retention.hours", "300")], [ONE_HOUR], None,
    ),
}  # fmt: skip


@pytest.mark.parametrize(("constraints", "configs", "static_configs", "replacement"), CASES.values(), ids=CASES)
def test_deletion_is_advised_only_with_the_valid_value_that_then_applies(
    constraints, configs, static_configs, replacement
):
    resource_type, owner, name, _ = configs[0]
    report = build_report(constraints, configs, static_configs)

    (advice,) = [
        blocker.advice
        for blocker in report.obstacles
        if (blocker.found.resource, blocker.found.violation.config) == ((resource_type, owner), name)
    ]
    (command,) = advice.commands
    if replacement is None:
        assert command.endswith(f"--add-config {name}=VALUE")
    else:
        assert command.endswith(f"--delete-config {name}")
        assert advice.text.endswith(f"after which {replacement}")


def test_brokers_with_different_replacements_get_their_own_advice():
    configs = [(BROKER, node_id, "log.retention.ms", "5") for node_id in "12"]

    first, second = build_report([BROKER_MINIMUM], configs, [ONE_HOUR, DEFAULTS]).texts()

    assert "log.retention.ms=3600000 applies" in first
    assert "log.retention.ms=604800000 applies" in second


def test_planner_names_the_static_value_that_a_running_broker_describes(tmp_path):
    file = tmp_path / "rules.toml"
    file.write_text("[[constraint]]\nresource = 'topic'\nconfig = 'min.insync.replicas'\nfrom = '4.0'\nat_most = 2")
    options = {"broker_listen": "127.0.0.1:0", "override": ["min.insync.replicas=2"], "topic": "t"}
    with running(metadata_version="3.9", **options) as mock:
        assert alter(mock, TOPIC, "t", ("min.insync.replicas", "3", SET)) == ErrorCode.NONE

        (obstacle,) = plan_as_json(mock.bootstrap, "--config-constraints", file, version="4.0")["obstacles"]

        text, _, command = obstacle["remedy"].partition(": ")
        assert text.endswith("after which min.insync.replicas=2 applies")
        assert run_line(command).code == 0
        line = f"kafka-configs --bootstrap-server {mock.bootstrap_server} --describe --all --topic t"
        assert " min.insync.replicas=2 " in run_line(line).out


def test_deletion_of_a_required_config_is_not_advised(tmp_path):
    file = tmp_path / "rules.toml"
    file.write_text(
        "[[config]]\nresource = 'topic'\nname = 'acme.owner'\ntype = 'STRING'\n"
        "[[constraint]]\nresource = 'topic'\nconfig = 'acme.owner'\nfrom = '4.0'\npattern = 'team-.*'"
    )
    with running(metadata_version="3.9", topic="t", config_constraints=file) as mock:
        assert alter(mock, TOPIC, "t", ("acme.owner", "bob", SET)) == ErrorCode.NONE

        (obstacle,) = plan_as_json(mock.bootstrap, "--config-constraints", file, version="4.0")["obstacles"]

    assert obstacle["remedy"].endswith("--add-config acme.owner=VALUE")
