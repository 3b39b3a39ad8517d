"""Tests that ``kafka-configs`` hides exactly the secret values in an error, and keeps the rest.

A canary stands in for the secret. An unknown config, such as "my.own", counts as secret.

Covers C8 of docs/dev/requirements.md.
"""

from __future__ import annotations

import pytest

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.tools.kafka import kafka_configs
from tests.support.client import scripted_configs
from tests.support.client.scripted_configs import Cluster, make_alter_handler
from tests.support.codec.canary import CANARY, SECRET_NAMES

pytestmark = pytest.mark.extended

nodes = scripted_configs.nodes
"""Makes the fixture available in this module."""

Capture = pytest.CaptureFixture[str]


_BOOTSTRAP = ["--bootstrap-controller", "127.0.0.1:1"]
_ALTER = [*_BOOTSTRAP, "--alter", "--entity-type", "brokers", "--entity-default"]
_SECRET = f"ssl.key.password={CANARY}"


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ([*_ALTER, f"--add-confg={_SECRET}", "x", "y"], "unrecognized arguments: --add-confg and 2 arguments"),
        ([*_ALTER, f"--ad={_SECRET}"], "ambiguous option: --ad=ssl.key.password=[hidden] could match"),
        ([*_ALTER, f"--alter={_SECRET}"], "ignored explicit argument 'ssl.key.password=[hidden]'"),
        ([*_BOOTSTRAP, "--alter", "--entity-type", _SECRET], "invalid choice: 'ssl.key.password=[hidden]'"),
        ([*_BOOTSTRAP, "--alter", "--entity-type", "people"], "invalid choice: 'people'"),
    ],
)
def test_usage_error_still_names_the_option(arguments, message, capsys):
    with pytest.raises(SystemExit):
        kafka_configs.main(arguments)
    assert message in capsys.readouterr().err


@pytest.mark.parametrize("name", SECRET_NAMES)
def test_secret_in_a_server_error_is_hidden(name: str, nodes: Cluster, capsys: Capture) -> None:
    """Other servers may repeat a value. Values that are not secret stay, as do words that merely contain one."""
    nodes.controller.handlers[ApiKey.INCREMENTAL_ALTER_CONFIGS] = make_alter_handler(
        ErrorCode.INVALID_CONFIG, f"{name}={CANARY}, '{CANARY}' is no good; not {CANARY}s, nor 7 or 77"
    )
    arguments = [*nodes.at_controller, "--broker-defaults", "--alter", "--add-config"]
    assert kafka_configs.main([*arguments, f"{name}={CANARY},num.io.threads=7"]) == 1
    out, err = capsys.readouterr()
    assert out == ""
    assert f"{name}=[hidden], '[hidden]' is no good; not {CANARY}s, nor 7 or 77" in err


@pytest.mark.parametrize("name", SECRET_NAMES)
def test_value_sent_for_an_ordinary_config_stays_in_a_server_error(name, nodes, capsys):
    nodes.controller.handlers[ApiKey.INCREMENTAL_ALTER_CONFIGS] = make_alter_handler(
        ErrorCode.INVALID_CONFIG, f"{name}={CANARY}, '{CANARY}' is no good"
    )
    arguments = [*nodes.at_controller, "--broker-defaults", "--alter", "--add-config"]
    assert kafka_configs.main([*arguments, f"broker.rack={CANARY}"]) == 1
    assert f"'{CANARY}' is no good" in capsys.readouterr().err


def test_secret_that_starts_with_another_secret_is_hidden_completely(nodes: Cluster, capsys: Capture) -> None:
    """Hiding the shorter value first would break up the longer one, and show its end."""
    nodes.controller.handlers[ApiKey.INCREMENTAL_ALTER_CONFIGS] = make_alter_handler(
        ErrorCode.INVALID_CONFIG, "'short and long' is no good"
    )
    arguments = [*nodes.at_controller, "--broker-defaults", "--alter", "--add-config"]
    assert kafka_configs.main([*arguments, "my.own=short,my.other=short and long"]) == 1
    assert "'[hidden]' is no good" in capsys.readouterr().err


def test_usage_error_hides_a_secret_that_starts_with_another_secret(capsys: Capture) -> None:
    with pytest.raises(SystemExit):
        kafka_configs.main([*_BOOTSTRAP, "--add-config", "my.own=short", "--entity-type", "my.own=shortened"])
    assert "invalid choice: 'my.own=[hidden]'" in capsys.readouterr().err
