"""Tests that no error of a tool repeats a secret from its input.

A canary stands in for the secret. Add a row to ``TOOL_ERRORS`` for each new error.

Covers C8 of docs/dev/requirements.md.
"""

from __future__ import annotations

import base64
import json
from collections.abc import Callable
from pathlib import Path

import pytest

from kafkaproto.tools.inspect import dump_log
from kafkaproto.tools.inspect import kafkaproto_command as kafkaproto_tool
from kafkaproto.tools.kafka import kafka_cluster, kafka_configs, kafka_features, kafka_metadata_quorum, kafka_storage
from kafkaupgrade.commands import kafka_upgrade
from mockcontroller.command import main as cli
from mockcontroller.command import mock_broker
from tests.repository.secret_leaks.canary_inputs import ENCODED_RECORD, build_alter_json
from tests.support.codec.canary import CANARY, SECRET_NAMES, leaks

pytestmark = pytest.mark.extended


Capture = pytest.CaptureFixture[str]


_BOOTSTRAP = ["--bootstrap-controller", "127.0.0.1:1"]
_ALTER = [*_BOOTSTRAP, "--alter", "--entity-type", "brokers", "--entity-default"]
_FORMAT = ["format", "-t", "AAAAAAAAAAAAAAAAAAAAAA", "-s"]
_SECRET = f"ssl.key.password={CANARY}"
_HEX = ENCODED_RECORD.hex()
_BASE64 = base64.b64encode(ENCODED_RECORD).decode()
_BROKER_OPTIONS = ["-C", "127.0.0.1:1", "--id", "1"]
Main = Callable[[list[str]], int]


# Each tool with arguments that make it fail. {files} stands for the directory of the ``files`` fixture.
TOOL_ERRORS = [
    # kafka-configs
    pytest.param(kafka_configs.main, [*_ALTER, "--add-confg", _SECRET], id="misspelled option"),
    pytest.param(kafka_configs.main, [*_ALTER, f"--add-confg={_SECRET}"], id="misspelled option with equals sign"),
    pytest.param(kafka_configs.main, [*_ALTER, f"--add-c={_SECRET}"], id="ambiguous prefix"),
    pytest.param(kafka_configs.main, [*_ALTER, f"--ad={_SECRET}"], id="short ambiguous prefix"),
    pytest.param(
        kafka_configs.main,
        [*_ALTER, "--add-config", "sasl.jaas.config=a.b.C", "required", f"password={CANARY};"],
        id="unquoted JAAS config",
    ),
    pytest.param(
        kafka_configs.main, [*_ALTER, "--add-config", "ssl.key.password", CANARY], id="value as a separate argument"
    ),
    pytest.param(
        kafka_configs.main, [*_ALTER, "--add-config", f"ssl.key.password {CANARY}"], id="space instead of equals sign"
    ),
    pytest.param(kafka_configs.main, [*_ALTER, "--add-config", f"a=1,{CANARY}"], id="entry without a name"),
    pytest.param(
        kafka_configs.main,
        [*_ALTER, "--add-config", "ssl.key.password=", f"-----BEGIN {CANARY}"],
        id="value that looks like an option",
    ),
    pytest.param(kafka_configs.main, [*_ALTER, _SECRET], id="config without its option"),
    pytest.param(kafka_configs.main, [*_ALTER, f"--alter={_SECRET}", "--add-config", "a=b"], id="value for a flag"),
    pytest.param(
        kafka_configs.main,
        [*_BOOTSTRAP, "--alter", "--entity-type", _SECRET, "--add-config", _SECRET],
        id="secret as entity type",
    ),
    pytest.param(
        kafka_configs.main,
        [*_BOOTSTRAP, "--describe", "--entity-type", "brokers", "--add-config", _SECRET],
        id="describe with a change",
    ),
    pytest.param(
        kafka_configs.main,
        [*_ALTER, "--add-config", _SECRET, "--add-config-file", "{files}/valid-node"],
        id="config and config file",
    ),
    pytest.param(
        kafka_configs.main, [*_ALTER, "--add-config-file", "{files}/bad-escape"], id="bad escape in config file"
    ),
    pytest.param(
        kafka_configs.main,
        [*_ALTER, "--add-config", "a=b", "--command-config", "{files}/bad-escape"],
        id="bad escape in client properties",
    ),
    pytest.param(
        kafka_configs.main,
        [*_ALTER, "--add-config", "a=b", "--command-config", "{files}/bad-timeout"],
        id="bad client timeout",
    ),
    pytest.param(
        kafka_configs.main,
        [*_ALTER, "--add-config", "a=b", "--command-config", "{files}/ssl-client"],
        id="SSL client with secrets",
    ),
    # the other clients
    pytest.param(
        kafka_cluster.main,
        ["cluster-id", "-b", "127.0.0.1:1", "--command-config", "{files}/bad-timeout"],
        id="cluster: bad timeout",
    ),
    pytest.param(
        kafka_cluster.main, ["cluster-id", "-b", "127.0.0.1:1", "--add-config", _SECRET], id="cluster: unknown option"
    ),
    pytest.param(
        kafka_features.main,
        [*_BOOTSTRAP, "--command-config", "{files}/bad-escape", "describe"],
        id="features: bad escape",
    ),
    pytest.param(kafka_features.main, [*_BOOTSTRAP, "describe", _SECRET], id="features: surplus argument"),
    pytest.param(
        kafka_metadata_quorum.main,
        [*_BOOTSTRAP, "--command-config", "{files}/bad-timeout", "add-controller"],
        id="quorum: bad timeout",
    ),
    pytest.param(
        kafka_metadata_quorum.main,
        [*_BOOTSTRAP, "--command-config", "{files}/bad-number", "add-controller"],
        id="quorum: unformatted node",
    ),
    pytest.param(kafka_metadata_quorum.main, [*_BOOTSTRAP, "describe", _SECRET], id="quorum: surplus argument"),
    # kafka-storage
    pytest.param(kafka_storage.main, [*_FORMAT, "-c", "{files}/bad-escape"], id="format: bad escape"),
    pytest.param(kafka_storage.main, [*_FORMAT, "-c", "{files}/no-roles"], id="format: no roles"),
    pytest.param(kafka_storage.main, [*_FORMAT, "-c", "{files}/bad-number"], id="format: bad number"),
    pytest.param(
        kafka_storage.main,
        [*_FORMAT, "-c", "{files}/valid-node", "--config-constraints", "{files}/rules.toml"],
        id="format: violated constraint",
    ),
    pytest.param(kafka_storage.main, ["info", "-c", "{files}/bad-escape"], id="info: bad escape"),
    pytest.param(
        kafka_storage.main,
        ["format", "-c", "{files}/valid-node", "--add-scram", f"SCRAM-SHA-256=[name=alice,password={CANARY}]"],
        id="format: SCRAM without cluster id",
    ),
    # the mocks
    pytest.param(mock_broker.main, [*_BROKER_OPTIONS, "--override", CANARY], id="override without equals sign"),
    pytest.param(mock_broker.main, [*_BROKER_OPTIONS, "--override", f"={CANARY}"], id="override without a name"),
    pytest.param(
        mock_broker.main,
        [*_BROKER_OPTIONS, "--override", _SECRET, "--override", "num.io.threads=x"],
        id="invalid override after a secret",
    ),
    pytest.param(mock_broker.main, [*_BROKER_OPTIONS, "--overide", _SECRET], id="broker: misspelled option"),
    pytest.param(mock_broker.main, [*_BROKER_OPTIONS, _SECRET], id="broker: surplus argument"),
    pytest.param(mock_broker.main, ["-C", "127.0.0.1:1", "--id", _SECRET], id="secret as broker id"),
    pytest.param(mock_broker.main, [*_BROKER_OPTIONS, f"--stay-fenced={_SECRET}"], id="broker: value for a flag"),
    pytest.param(mock_broker.main, ["--config", "{files}/bad-escape"], id="broker: bad escape"),
    pytest.param(mock_broker.main, ["--config", "{files}/bad-number"], id="broker: bad number"),
    pytest.param(mock_broker.main, ["--config", "{files}/no-roles"], id="broker: no roles"),
    pytest.param(cli.main, ["--overide", _SECRET], id="controller: misspelled option"),
    pytest.param(cli.main, [_SECRET], id="controller: secret as command"),
    pytest.param(
        kafka_upgrade.main,
        ["check", "--from", "{files}", "--release-version", "4.4", "--override", _SECRET],
        id="kafka-upgrade: unknown option",
    ),
    # kafkaproto: wrong JSON and bytes, and data in the place of another argument
    pytest.param(
        kafkaproto_tool.main,
        ["encode", "IncrementalAlterConfigsRequest", "1", "--file", "{files}/bad-operation.json"],
        id="secret as operation",
    ),
    pytest.param(
        kafkaproto_tool.main,
        ["encode", "IncrementalAlterConfigsRequest", "1", "--file", "{files}/truncated.json"],
        id="truncated JSON",
    ),
    pytest.param(
        kafkaproto_tool.main,
        ["encode", "IncrementalAlterConfigsRequest", "1", "--file", "{files}/nested.json"],
        id="JSON with a missing key",
    ),
    pytest.param(
        kafkaproto_tool.main, ["encode", "ConfigRecord", json.dumps(build_alter_json())], id="JSON as version"
    ),
    pytest.param(kafkaproto_tool.main, ["encode", json.dumps(build_alter_json())], id="JSON as only argument"),
    pytest.param(kafkaproto_tool.main, ["encode", json.dumps(build_alter_json()), "0"], id="JSON as message name"),
    pytest.param(
        kafkaproto_tool.main,
        ["encode", "ConfigRecord", "0", json.dumps(build_alter_json()), "--pretty"],
        id="encode: unknown option",
    ),
    pytest.param(
        kafkaproto_tool.main, ["decode", "ConfigRecord", "0", "--file", "{files}/truncated.bin"], id="decode: truncated"
    ),
    pytest.param(
        kafkaproto_tool.main,
        ["explain", "ConfigRecord", "0", "--file", "{files}/truncated.bin"],
        id="explain: truncated",
    ),
    pytest.param(kafkaproto_tool.main, ["explain", "ConfigRecord", "0", f"{_HEX}0"], id="odd number of hex digits"),
    pytest.param(kafkaproto_tool.main, ["explain", "ConfigRecord", "0", f"{_HEX}g"], id="invalid hex digit"),
    pytest.param(kafkaproto_tool.main, ["decode", "ConfigRecord", "0", "--base64", f"{_BASE64}!"], id="invalid base64"),
    pytest.param(kafkaproto_tool.main, ["explain", "ConfigRecord", _HEX], id="hex as version"),
    pytest.param(kafkaproto_tool.main, ["explain", _HEX], id="hex as only argument"),
    pytest.param(kafkaproto_tool.main, ["explain", _HEX, "0"], id="hex followed by a version"),
    pytest.param(kafkaproto_tool.main, ["decode", "--request-frame", _HEX], id="decode: record as frame"),
    pytest.param(kafkaproto_tool.main, ["explain", "--request-frame", _HEX], id="explain: record as frame"),
    pytest.param(kafkaproto_tool.main, ["explain", "--response-frame", _HEX, "0"], id="hex as API"),
    pytest.param(kafkaproto_tool.main, ["explain", "--response-frame", "44", _HEX], id="hex as response version"),
    pytest.param(
        kafkaproto_tool.main, ["explain", "ConfigRecord", "0", "--hexx", _HEX], id="explain: misspelled option"
    ),
    pytest.param(
        kafkaproto_tool.main, ["explain", "ConfigRecord", "0", "--compact", _HEX], id="explain: option of decode"
    ),
    pytest.param(kafkaproto_tool.main, ["schemas", "list", _SECRET], id="schemas: surplus argument"),
    pytest.param(kafkaproto_tool.main, ["dump-log", "--override", _SECRET], id="dump-log: unknown option"),
    pytest.param(dump_log.main, [f"--format={_SECRET}"], id="dump-log: secret as format"),
]


@pytest.fixture
def files(tmp_path: Path) -> Path:
    """A directory of input files for ``TOOL_ERRORS``. Each contains the canary, except for the constraints."""
    node = f"process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=C\nlog.dirs={tmp_path / 'data'}\n"
    node += "listeners=C://localhost:9093\ncontroller.quorum.bootstrap.servers=localhost:9093\n"
    secrets = "".join(f"{name}={CANARY}\n" for name in SECRET_NAMES)
    contents = {
        "bad-escape": f"ssl.key.password=\\u{CANARY}\n",
        "no-roles": f"{secrets}process.roles=\nx={CANARY}\n",
        "bad-number": f"{node}{secrets}num.io.threads=many\n",
        "valid-node": f"{node}{secrets}",
        "bad-timeout": f"{secrets}request.timeout.ms=soon\nsasl.jaas.config={CANARY}\n",
        "ssl-client": f"{secrets}security.protocol=SSL\n",
        "bad-operation.json": json.dumps(build_alter_json(configOperation=CANARY)),
        "truncated.json": json.dumps(build_alter_json())[:-3],
        "nested.json": json.dumps({"resources": build_alter_json()}),
        "rules.toml": '[[constraint]]\nconfig = "ssl.key.password"\nfrom = "4.0"\npattern = "x"\nsource = "test"\n',
    }
    for name, text in contents.items():
        (tmp_path / name).write_text(text)
    (tmp_path / "truncated.bin").write_bytes(ENCODED_RECORD[:-1])
    return tmp_path


def _read_inputs(arguments: list[str]) -> str:
    """Return the arguments together with the contents of the files that they name."""
    contents = []
    for argument in arguments:
        for part in argument.split("="):
            if Path(part).is_file():
                contents.append(Path(part).read_bytes().decode("latin-1"))
    return " ".join([*arguments, *contents])


@pytest.mark.parametrize(("main", "templates"), TOOL_ERRORS)
def test_tool_error_does_not_contain_the_secret(main: Main, templates: list[str], files: Path, capsys: Capture) -> None:
    arguments = [template.replace("{files}", str(files)) for template in templates]
    assert leaks(_read_inputs(arguments)), "the tool must receive the canary"

    try:
        code = main(arguments)
    except SystemExit as exit_request:
        code = exit_request.code

    out, err = capsys.readouterr()
    assert code != 0
    assert err or out
    assert not leaks(out + err)
    assert "Traceback" not in err
