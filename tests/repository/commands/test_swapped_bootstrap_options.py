"""A command that is given a controller as a broker, or the reverse, fails and names the option to use."""

import pytest

from mockcontroller import running
from tests.support.commands.command_lines import run_line

COMMANDS = [
    "kafka-cluster cluster-id {}",
    "kafka-cluster list-endpoints {}",
    "kafka-cluster api-versions {}",
    "kafka-cluster unregister {} --id 5",
    "kafka-cluster unregister-controller {} --id 9990",
    "kafka-cluster decommission-controller {} --id 9990",
    "kafka-cluster decommission-controller {} --id 9990 --dry-run",
    "kafka-features {} describe",
    "kafka-features {} upgrade --release-version 4.4",
    "kafka-features {} upgrade --release-version 4.4 --dry-run",
    "kafka-metadata-quorum {} describe --status",
    "kafka-metadata-quorum {} describe --replication",
    "kafka-metadata-quorum {} remove-controller -i 9990 -d AAAAAAAAAAAAAAAAAAAAAQ",
    "kafka-metadata-quorum {} remove-controller -i 9990 -d AAAAAAAAAAAAAAAAAAAAAQ --dry-run",
    "kafka-configs {} --describe --entity-type brokers",
    "kafka-configs {} --describe --entity-type topics",
    "kafka-configs {} --describe --entity-type groups",
    "kafka-configs {} --describe --topic orders",
    "kafka-configs {} --describe --group readers",
    "kafka-configs {} --alter --topic orders --add-config retention.ms=1",
    "kafka-upgrade check {}",
]


@pytest.fixture(scope="module")
def mock():
    with running(register="9990=4.0", broker_listen="127.0.0.1:0", topic="orders") as running_mock:
        yield running_mock


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize("role", ["controller", "broker"])
def test_error_names_the_role_and_its_option(mock, command, role):
    if role == "controller":
        given, expected = f"--bootstrap-server {mock.bootstrap}", "--bootstrap-controller"
    else:
        given, expected = f"--bootstrap-controller {mock.bootstrap_server}", "--bootstrap-server"
    record_count = len(mock.records)

    code, out, err = run_line(command.format(given))

    text = " ".join((out + err).split())
    is_planner = "upgrade" in command.split()[0]
    assert code == (2 if is_planner else 1)
    assert f"it is a {role}, not a " in text
    assert f"belongs in {expected}" in text
    assert "does not support" not in text
    assert len(mock.records) == record_count
