"""``kafka-configs`` exits with 1 after a usage error or its help, as Kafka's own tool does."""

from __future__ import annotations

import pytest

from kafkaproto.tools.kafka.kafka_configs import main
from tests.support.commands import in_process


def run(*arguments: str) -> in_process.RunResult:
    return in_process.run(main, *arguments)


@pytest.mark.parametrize(
    "arguments",
    [
        pytest.param("", id="no action"),
        pytest.param("--describe", id="describe without an entity"),
        pytest.param("--alter", id="alter without an entity"),
        pytest.param("--alter --describe --broker 1", id="two actions"),
        pytest.param("--alter --broker 1", id="alter without a change"),
        pytest.param("--alter --entity-type brokers --add-config a=b", id="alter without a broker name"),
        pytest.param(
            "--alter --entity-type brokers --add-config a=b --add-config-file f --broker-defaults",
            id="entity type with the defaults shorthand",
        ),
        pytest.param(
            "--alter --broker 1 --add-config a=b --add-config-file f", id="configs both inline and from a file"
        ),
        pytest.param("--alter --broker 1 --add-config a=b --add-config c=d", id="repeated --add-config"),
        pytest.param("--describe --broker 1 --add-config a=b", id="describe with a change"),
        pytest.param("--describe --broker x", id="broker id is not a number"),
        pytest.param("--describe --broker 2147483648", id="broker id exceeds int32"),
        pytest.param("--describe --entity-type brokers --entity-name x", id="broker name is not a number"),
        pytest.param(
            "--alter --entity-type brokers --entity-name 1 --entity-default --add-config a=b",
            id="both a name and the default",
        ),
        pytest.param("--describe --entity-type topics --entity-default", id="topics have no default"),
        pytest.param("--describe --entity-type users", id="users are unsupported"),
        pytest.param("--describe --entity-type ips --entity-name 1.2.3.4", id="IPs are unsupported"),
        pytest.param("--describe --entity-type broker-loggers", id="loggers without a node"),
        pytest.param(
            "--alter --entity-type broker-loggers --entity-default --add-config root=WARN", id="loggers have no default"
        ),
        pytest.param("--alter --broker-logger x --add-config root=WARN", id="logger node is not a number"),
        pytest.param("--alter --entity-type groups --entity-default --add-config a=b", id="groups have no default"),
        pytest.param("--alter --entity-type groups --add-config a=b", id="alter without a group name"),
        pytest.param("--describe --group g --client-metrics s", id="both a group and a subscription"),
        pytest.param("--describe --broker 1 --topic t", id="both a broker and a topic"),
        pytest.param("--describe --broker 1 --entity-type brokers", id="entity type with a shorthand"),
    ],
)
def test_usage_error_exits_with_1(arguments: str) -> None:
    code, out, err = run("--bootstrap-controller", "127.0.0.1:1", *arguments.split())
    assert code == 1
    assert out == ""
    assert err.startswith("usage: kafka-configs")


def test_help_exits_with_1_as_in_kafka() -> None:
    assert run("--help").code == 1


def test_bootstrap_option_is_required() -> None:
    assert run("--describe", "--broker", "1").code == 1


def test_bootstrap_options_exclude_each_other() -> None:
    both_options = ("--bootstrap-server", "h:1", "--bootstrap-controller", "h:1")
    assert run(*both_options, "--describe", "--broker", "1").code == 1
