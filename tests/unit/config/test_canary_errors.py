"""Tests that no error of the codec or of a tool repeats a secret from its input (C8).

A canary stands in for the secret. Add a row to ``CODEC_ERRORS`` or ``TOOL_ERRORS`` for each new error.
"""

from __future__ import annotations

import base64
import json
import pickle
import traceback
from collections.abc import Callable
from pathlib import Path

import pytest

from kafkaproto import KafkaProtoError
from kafkaproto.client import ClientConfig
from kafkaproto.client.configs import ConfigChange, ConfigEntry, Synonym
from kafkaproto.config.static import read_properties
from kafkaproto.constants import ConfigSource
from kafkaproto.messages import ConfigRecord, IncrementalAlterConfigsRequest
from kafkaproto.messages import incremental_alter_configs_request as incremental
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.tools.inspect import dump_log
from kafkaproto.tools.inspect import kafkaproto_command as kafkaproto_tool
from kafkaproto.tools.kafka import kafka_cluster, kafka_configs, kafka_features, kafka_metadata_quorum, kafka_storage
from kafkaproto.tools.kafka.node_properties import NodeProperties
from mockcontroller.command import explain_upgrade, mock_broker
from mockcontroller.command import main as cli
from tests.unit.config.canary import (
    BROKER,
    CANARY,
    CODEC,
    MESSAGES,
    SECRET_NAMES,
    build_incremental_alter,
    encode_latest,
    leaks,
)
from tests.unit.tools.kafka import scripted_configs
from tests.unit.tools.kafka.scripted_configs import Cluster, build_alter_response

nodes = scripted_configs.nodes
"""Makes the fixture available in this module."""

Capture = pytest.CaptureFixture[str]


_RECORD = encode_latest(ConfigRecord(resource_type=BROKER, resource_name="1", name="my.own", value=CANARY))
_FORM = CODEC.to_json(build_incremental_alter("ssl.key.password"), version=1)


def _build_record(**fields: object) -> ConfigRecord:
    record = ConfigRecord(resource_type=BROKER, name="my.own", value=CANARY)
    for name, value in fields.items():
        setattr(record, name, value)
    return record


def _build_alter(value: object, *other_resources: object) -> Message:
    config = incremental.AlterableConfig(name="ssl.key.password")
    config.value = value  # type: ignore[assignment]
    resource = incremental.AlterConfigsResource(resource_type=BROKER, configs=[config])
    return IncrementalAlterConfigsRequest(resources=[resource, *other_resources])  # type: ignore[list-item]


def _build_json(**overrides: object) -> dict[str, object]:
    config = {"name": "ssl.key.password", "configOperation": 0, "value": CANARY, **overrides}
    return {"resources": [{"resourceType": 4, "resourceName": "", "configs": [config]}], "validateOnly": False}


def _decode_record(data: bytes) -> Message:
    return CODEC.decode(ConfigRecord, version=0, data=data)


def _parse_alter(form: dict[str, object]) -> Message:
    return CODEC.from_json(IncrementalAlterConfigsRequest, version=1, value=form)


CODEC_ERRORS: dict[str, Callable[[], object]] = {
    "bytes in place of a text": lambda: CODEC.encode(_build_alter(CANARY.encode()), version=1),
    "a list in place of a text": lambda: CODEC.encode(_build_alter([CANARY]), version=1),
    "a text that is too long": lambda: CODEC.encode(_build_alter(CANARY * 4000), version=1),
    "the same in a frame": lambda: CODEC.encode_request(_build_alter(CANARY * 4000), version=1),
    "a lone surrogate and an invalid field": lambda: CODEC.encode(
        _build_record(value=f"{CANARY}\ud800", resource_type=1000), version=0
    ),
    "an invalid field after the secret": lambda: CODEC.encode(_build_alter(CANARY, None), version=1),
    "JSON form of bytes": lambda: CODEC.to_json(_build_alter(CANARY.encode()), version=1),
    "JSON form of a record with bytes": lambda: CODEC.to_json(_build_record(value=CANARY.encode()), version=0),
    "a version without the field": lambda: CODEC.encode(MESSAGES["registration"]("my.own"), version=4),
    "no such version": lambda: CODEC.encode(_build_record(), version=9),
    "truncated inside the secret": lambda: _decode_record(_RECORD[:-4]),
    "trailing bytes": lambda: _decode_record(_RECORD + CANARY.encode()),
    "oversized length": lambda: _decode_record(_RECORD.replace(b"\x0ccanary", b"\x7fcanary")),
    "truncated, with invalid UTF-8": lambda: _decode_record(_RECORD.replace(b"canary", b"\xff\xfeanar")[:-1]),
    "truncated frame": lambda: CODEC.decode_request(
        CODEC.encode_request(build_incremental_alter("my.own"), version=1)[:-2]
    ),
    "an array in place of a string": lambda: _parse_alter(_build_json(value=[CANARY])),
    "an object in place of a string": lambda: _parse_alter(_build_json(value={CANARY: 1})),
    "in place of a number": lambda: _parse_alter(_build_json(configOperation=CANARY)),
    "in place of a list": lambda: _parse_alter({**_FORM, "resources": CANARY}),
    "in place of a bool": lambda: _parse_alter({**_FORM, "validateOnly": CANARY}),
    "in place of base64": lambda: CODEC.from_json(
        "SaslAuthenticateRequest", version=2, value={"authBytes": f"{CANARY}!"}
    ),
    "unknown key": lambda: _parse_alter(_build_json(more=CANARY)),
    "properties with a bad escape": lambda: read_properties(f"ssl.key.password=\\u{CANARY}"),
}


@pytest.mark.parametrize("case", CODEC_ERRORS)
def test_codec_error_does_not_contain_the_secret(case: str) -> None:
    with pytest.raises(KafkaProtoError) as raised:
        CODEC_ERRORS[case]()
    error = raised.value
    unpickled = pickle.loads(pickle.dumps(error))
    texts = [str(error), repr(error), str(error.args), str(unpickled), repr(unpickled)]
    # Include the chained exceptions, but not the indented source lines.
    formatted = "".join(traceback.format_exception(error))
    texts += [line for line in formatted.splitlines() if not line.startswith("    ")]
    assert not leaks("\n".join(texts))


@pytest.fixture
def files(tmp_path: Path) -> Path:
    """A directory of invalid input files that contain the canary."""
    node = f"process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=C\nlog.dirs={tmp_path / 'data'}\n"
    node += "listeners=C://localhost:9093\ncontroller.quorum.bootstrap.servers=localhost:9093\n"
    secrets = "".join(f"{name}={CANARY}\n" for name in SECRET_NAMES)
    contents = {
        "escape": f"ssl.key.password=\\u{CANARY}\n",
        "no-values": f"{secrets}process.roles=\nx={CANARY}\n",
        "type": f"{node}{secrets}num.io.threads=many\n",
        "rule": f"{node}{secrets}",
        "client": f"{secrets}request.timeout.ms=soon\nsasl.jaas.config={CANARY}\n",
        "unknown-client": f"{secrets}security.protocol=SSL\n",
        "form.json": json.dumps(_build_json(configOperation=CANARY)),
        "broken.json": json.dumps(_build_json())[:-3],
        "twice.json": json.dumps({"resources": _build_json()}),
        "rules.toml": '[[constraint]]\nconfig = "ssl.key.password"\nfrom = "4.0"\npattern = "x"\nsource = "test"\n',
    }
    for name, text in contents.items():
        (tmp_path / name).write_text(text)
    (tmp_path / "record.bin").write_bytes(_RECORD[:-1])
    return tmp_path


_BOOTSTRAP = ["--bootstrap-controller", "127.0.0.1:1"]
_ALTER = [*_BOOTSTRAP, "--alter", "--entity-type", "brokers", "--entity-default"]
_FORMAT = ["format", "-t", "AAAAAAAAAAAAAAAAAAAAAA", "-s"]
_SECRET = f"ssl.key.password={CANARY}"
_HEX = _RECORD.hex()
_BASE64 = base64.b64encode(_RECORD).decode()

Main = Callable[[list[str]], int]

# Each tool with arguments that make it fail. {files} stands for the directory of the ``files`` fixture.
TOOL_ERRORS: list[tuple[Main, list[str]]] = [
    # kafka-configs
    (kafka_configs.main, [*_ALTER, "--add-confg", _SECRET]),
    (kafka_configs.main, [*_ALTER, f"--add-confg={_SECRET}"]),
    (kafka_configs.main, [*_ALTER, f"--add-c={_SECRET}"]),
    (kafka_configs.main, [*_ALTER, f"--ad={_SECRET}"]),
    (kafka_configs.main, [*_ALTER, "--add-config", "sasl.jaas.config=a.b.C", "required", f"password={CANARY};"]),
    (kafka_configs.main, [*_ALTER, "--add-config", "ssl.key.password", CANARY]),
    (kafka_configs.main, [*_ALTER, "--add-config", f"ssl.key.password {CANARY}"]),
    (kafka_configs.main, [*_ALTER, "--add-config", f"a=1,{CANARY}"]),
    (kafka_configs.main, [*_ALTER, "--add-config", "ssl.key.password=", f"-----BEGIN {CANARY}"]),
    (kafka_configs.main, [*_ALTER, _SECRET]),
    (kafka_configs.main, [*_ALTER, f"--alter={_SECRET}", "--add-config", "a=b"]),
    (kafka_configs.main, [*_BOOTSTRAP, "--alter", "--entity-type", _SECRET, "--add-config", _SECRET]),
    (kafka_configs.main, [*_BOOTSTRAP, "--describe", "--entity-type", "brokers", "--add-config", _SECRET]),
    (kafka_configs.main, [*_ALTER, "--add-config", _SECRET, "--add-config-file", "{files}/rule"]),
    (kafka_configs.main, [*_ALTER, "--add-config-file", "{files}/escape"]),
    (kafka_configs.main, [*_ALTER, "--add-config", "a=b", "--command-config", "{files}/escape"]),
    (kafka_configs.main, [*_ALTER, "--add-config", "a=b", "--command-config", "{files}/client"]),
    (kafka_configs.main, [*_ALTER, "--add-config", "a=b", "--command-config", "{files}/unknown-client"]),
    # the other clients
    (kafka_cluster.main, ["cluster-id", "-b", "127.0.0.1:1", "--command-config", "{files}/client"]),
    (kafka_cluster.main, ["cluster-id", "-b", "127.0.0.1:1", "--add-config", _SECRET]),
    (kafka_features.main, [*_BOOTSTRAP, "--command-config", "{files}/escape", "describe"]),
    (kafka_features.main, [*_BOOTSTRAP, "describe", _SECRET]),
    (kafka_metadata_quorum.main, [*_BOOTSTRAP, "--command-config", "{files}/client", "add-controller"]),
    (kafka_metadata_quorum.main, [*_BOOTSTRAP, "--command-config", "{files}/type", "add-controller"]),
    (kafka_metadata_quorum.main, [*_BOOTSTRAP, "describe", _SECRET]),
    # kafka-storage
    (kafka_storage.main, [*_FORMAT, "-c", "{files}/escape"]),
    (kafka_storage.main, [*_FORMAT, "-c", "{files}/no-values"]),
    (kafka_storage.main, [*_FORMAT, "-c", "{files}/type"]),
    (kafka_storage.main, [*_FORMAT, "-c", "{files}/rule", "--config-constraints", "{files}/rules.toml"]),
    (kafka_storage.main, ["info", "-c", "{files}/escape"]),
    (
        kafka_storage.main,
        ["format", "-c", "{files}/rule", "--add-scram", f"SCRAM-SHA-256=[name=alice,password={CANARY}]"],
    ),
    # the mocks
    (mock_broker.main, ["-C", "127.0.0.1:1", "--id", "1", "--override", CANARY]),
    (mock_broker.main, ["-C", "127.0.0.1:1", "--id", "1", "--override", f"={CANARY}"]),
    (mock_broker.main, ["-C", "127.0.0.1:1", "--id", "1", "--override", _SECRET, "--override", "num.io.threads=x"]),
    (mock_broker.main, ["-C", "127.0.0.1:1", "--id", "1", "--overide", _SECRET]),
    (mock_broker.main, ["-C", "127.0.0.1:1", "--id", "1", _SECRET]),
    (mock_broker.main, ["-C", "127.0.0.1:1", "--id", _SECRET]),
    (mock_broker.main, ["-C", "127.0.0.1:1", "--id", "1", f"--stay-fenced={_SECRET}"]),
    (mock_broker.main, ["--config", "{files}/escape"]),
    (mock_broker.main, ["--config", "{files}/type"]),
    (mock_broker.main, ["--config", "{files}/no-values"]),
    (cli.main, ["--overide", _SECRET]),
    (cli.main, [_SECRET]),
    (explain_upgrade.main, ["--from", "{files}", "--release-version", "4.4", "--override", _SECRET]),
    # kafkaproto: wrong JSON and bytes, and data in the place of another argument
    (kafkaproto_tool.main, ["encode", "IncrementalAlterConfigsRequest", "1", "--file", "{files}/form.json"]),
    (kafkaproto_tool.main, ["encode", "IncrementalAlterConfigsRequest", "1", "--file", "{files}/broken.json"]),
    (kafkaproto_tool.main, ["encode", "IncrementalAlterConfigsRequest", "1", "--file", "{files}/twice.json"]),
    (kafkaproto_tool.main, ["encode", "ConfigRecord", json.dumps(_build_json())]),
    (kafkaproto_tool.main, ["encode", json.dumps(_build_json())]),
    (kafkaproto_tool.main, ["encode", json.dumps(_build_json()), "0"]),
    (kafkaproto_tool.main, ["encode", "ConfigRecord", "0", json.dumps(_build_json()), "--pretty"]),
    (kafkaproto_tool.main, ["decode", "ConfigRecord", "0", "--file", "{files}/record.bin"]),
    (kafkaproto_tool.main, ["explain", "ConfigRecord", "0", "--file", "{files}/record.bin"]),
    (kafkaproto_tool.main, ["explain", "ConfigRecord", "0", f"{_HEX}0"]),
    (kafkaproto_tool.main, ["explain", "ConfigRecord", "0", f"{_HEX}g"]),
    (kafkaproto_tool.main, ["decode", "ConfigRecord", "0", "--base64", f"{_BASE64}!"]),
    (kafkaproto_tool.main, ["explain", "ConfigRecord", _HEX]),
    (kafkaproto_tool.main, ["explain", _HEX]),
    (kafkaproto_tool.main, ["explain", _HEX, "0"]),
    (kafkaproto_tool.main, ["decode", "--request-frame", _HEX]),
    (kafkaproto_tool.main, ["explain", "--request-frame", _HEX]),
    (kafkaproto_tool.main, ["explain", "--response-frame", _HEX, "0"]),
    (kafkaproto_tool.main, ["explain", "--response-frame", "44", _HEX]),
    (kafkaproto_tool.main, ["explain", "ConfigRecord", "0", "--hexx", _HEX]),
    (kafkaproto_tool.main, ["explain", "ConfigRecord", "0", "--compact", _HEX]),
    (kafkaproto_tool.main, ["schemas", "list", _SECRET]),
    (kafkaproto_tool.main, ["dump-log", "--override", _SECRET]),
    (dump_log.main, [f"--format={_SECRET}"]),
]


TOOL_ERROR_IDS = [f"{main.__module__.split('.')[-1]}-{index}" for index, (main, _) in enumerate(TOOL_ERRORS)]


def _read_inputs(arguments: list[str]) -> str:
    """Return the arguments together with the contents of the files that they name."""
    contents = []
    for argument in arguments:
        for part in argument.split("="):
            if Path(part).is_file():
                contents.append(Path(part).read_bytes().decode("latin-1"))
    return " ".join([*arguments, *contents])


@pytest.mark.parametrize(("main", "templates"), TOOL_ERRORS, ids=TOOL_ERROR_IDS)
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


def test_usage_error_still_names_the_option(capsys: Capture) -> None:
    for arguments, text in (
        ([*_ALTER, f"--add-confg={_SECRET}", "x", "y"], "unrecognized arguments: --add-confg and 2 arguments"),
        ([*_ALTER, f"--ad={_SECRET}"], "ambiguous option: --ad=ssl.key.password=[hidden] could match"),
        ([*_ALTER, f"--alter={_SECRET}"], "ignored explicit argument 'ssl.key.password=[hidden]'"),
        ([*_BOOTSTRAP, "--alter", "--entity-type", _SECRET], "invalid choice: 'ssl.key.password=[hidden]'"),
        ([*_BOOTSTRAP, "--alter", "--entity-type", "people"], "invalid choice: 'people'"),
    ):
        with pytest.raises(SystemExit):
            kafka_configs.main(arguments)
        assert text in capsys.readouterr().err


@pytest.mark.parametrize("name", SECRET_NAMES)
def test_secret_in_a_server_error_is_hidden(name: str, nodes: Cluster, capsys: Capture) -> None:
    """Other servers may repeat a value. Values that are not secret stay, as do words that merely contain one."""
    nodes.controller.handlers[ApiKey.INCREMENTAL_ALTER_CONFIGS] = build_alter_response(
        ErrorCode.INVALID_CONFIG, f"{name}={CANARY}, '{CANARY}' is no good; not {CANARY}s, nor 7 or 77"
    )
    arguments = [*nodes.at_controller, "--broker-defaults", "--alter", "--add-config"]
    assert kafka_configs.main([*arguments, f"{name}={CANARY},num.io.threads=7"]) == 1
    out, err = capsys.readouterr()
    assert out == ""
    assert f"{name}=[hidden], '[hidden]' is no good; not {CANARY}s, nor 7 or 77" in err
    assert kafka_configs.main([*arguments, f"broker.rack={CANARY}"]) == 1
    assert f"'{CANARY}' is no good" in capsys.readouterr().err


def test_secret_that_starts_with_another_secret_is_hidden_completely(nodes: Cluster, capsys: Capture) -> None:
    """Hiding the shorter value first would break up the longer one, and show its end."""
    nodes.controller.handlers[ApiKey.INCREMENTAL_ALTER_CONFIGS] = build_alter_response(
        ErrorCode.INVALID_CONFIG, "'short and long' is no good"
    )
    arguments = [*nodes.at_controller, "--broker-defaults", "--alter", "--add-config"]
    assert kafka_configs.main([*arguments, "my.own=short,my.other=short and long"]) == 1
    assert "'[hidden]' is no good" in capsys.readouterr().err


def test_usage_error_hides_a_secret_that_starts_with_another_secret(capsys: Capture) -> None:
    with pytest.raises(SystemExit):
        kafka_configs.main([*_BOOTSTRAP, "--add-config", "my.own=short", "--entity-type", "my.own=shortened"])
    assert "invalid choice: 'my.own=[hidden]'" in capsys.readouterr().err


def test_repr_of_properties_hides_secrets(files: Path) -> None:
    config = ClientConfig.from_properties({"sasl.jaas.config": CANARY, "my.own": CANARY})
    assert not leaks(repr(config))
    assert config.unknown_settings == ("my.own",)
    assert not leaks(repr(NodeProperties.from_file(str(files / "rule"))))


def test_repr_of_config_entries_and_changes_hides_secrets() -> None:
    for name in SECRET_NAMES:
        synonym = Synonym(name, CANARY, ConfigSource.STATIC_BROKER_CONFIG)
        entry = ConfigEntry(
            name, CANARY, ConfigSource.STATIC_BROKER_CONFIG, is_sensitive=False, is_read_only=False, synonyms=(synonym,)
        )
        assert not leaks(f"{entry!r} {synonym!r} {ConfigChange(name, CANARY)!r}")
        assert repr(ConfigChange(name, CANARY)).startswith(f"ConfigChange(name={name!r}, value='[hidden]', ")


def test_repr_shows_an_ordinary_config_unless_it_is_marked_sensitive() -> None:
    assert leaks(repr(ConfigChange("broker.rack", CANARY)))
    sensitive = ConfigEntry(
        "broker.rack", CANARY, ConfigSource.STATIC_BROKER_CONFIG, is_sensitive=True, is_read_only=False, synonyms=()
    )
    assert not leaks(repr(sensitive))
