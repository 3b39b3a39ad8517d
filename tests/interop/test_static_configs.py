"""Compares the static configs that we collect from a server.properties with those of a real 4.4.0 broker.

Covers C7 of docs/dev/requirements.md.
"""

from __future__ import annotations

import re
from typing import NamedTuple

import pytest

from kafkaproto.config.static import collect_static_configs
from mockcontroller.mock_broker.settings import BrokerSettings
from tests.support.real_kafka.nodes import RealBroker

# A line of `kafka-configs --describe`. The groups are the name, the value and whether it is sensitive.
_LINE = re.compile(r"^  ([\w.-]+)=(.*) sensitive=(true|false) synonyms=\{.*\}$")
_CANARY = "canary-3d77"
"""The value of every secret, which must never be reported."""

# Values that Kafka normalizes: lists, numbers, booleans and empty values. An explicit \n keeps a trailing space.
UNUSUAL_VALUES = """\
log.cleanup.policy= delete , compact \n\
sasl.enabled.mechanisms=PLAIN,  SCRAM-SHA-256
ssl.cipher.suites=
metric.reporters=
ssl.enabled.protocols=TLSv1.2 ,TLSv1.3, TLSv1.2
log.retention.ms=-1
log.retention.hours= 5 \n\
num.io.threads=+9
log.cleaner.min.cleanable.ratio=.25
log.cleaner.io.max.bytes.per.second=1e7
log.cleaner.backoff.ms=0010
message.max.bytes=1048576
sasl.login.refresh.window.factor=0.8d
log.flush.interval.messages=9223372036854775807
queued.max.request.bytes=-1
auto.create.topics.enable=FALSE
delete.topic.enable= True \n\
broker.rack=
authorizer.class.name=
cordoned.log.dirs=
security.providers=
principal.builder.class=org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder
"""

# Unknown, internal, secret and per-listener configs.
UNUSUAL_NAMES = f"""\
my.own=1
acme.secret={_CANARY}
super.users=User:a;User:b
remote.log.manager.task.retry.jitter=0.1
ssl.keystore.password={_CANARY}
sasl.jaas.config={_CANARY}
listener.name.plaintext.ssl.key.password={_CANARY}
listener.name.plaintext.plain.sasl.jaas.config={_CANARY}
listener.name.plaintext.ssl.keystore.type=PKCS12
listener.name.plaintext.num.network.threads=4
listener.name.plaintext.max.connections=7
listener.name.plaintext.log.segment.bytes=5000000
listener.name.plaintext.unknown.thing={_CANARY}
listener.name.other.ssl.truststore.location=/x
"""

# The syntax of Java properties: comments, separators, escapes, continuation lines and repeated keys.
UNUSUAL_SYNTAX = """\
# a comment
! another
broker.rack = \\u00e9\\
   abc
ssl.provider: x\\:y\\=z
ssl.client.auth requested
log.message.timestamp.type=CreateTime  \n\
ssl.endpoint.identification.algorithm=
sasl.kerberos.service.name=a\\tb
sasl.oauthbearer.expected.issuer=caf\u00e9 \\u20ac
ssl.trustmanager.algorithm=\\ x
log.segment.bytes=2000000
log.segment.bytes=3000000
compression.type=gzip
"""

UNKNOWN_NAMES = {"my.own", "acme.secret", "super.users", "listener.name.plaintext.unknown.thing"}
"""The configs in `UNUSUAL_NAMES` that a broker does not define. It describes them as sensitive, and we omit them."""
INTERNAL_NAMES = {"remote.log.manager.task.retry.jitter"}
"""The internal configs in `UNUSUAL_NAMES`. A broker describes them once they are set, and we omit them."""


class DescribedConfig(NamedTuple):
    value: str | None
    is_sensitive: bool


@pytest.fixture
def broker_id(controller_id: int) -> int:
    """A node id that no other test uses at the shared controller."""
    return controller_id


def describe_configs(broker: RealBroker) -> dict[str, DescribedConfig]:
    """Return each config's value and sensitivity, by name."""
    result = broker.tools.configs(
        "--bootstrap-server", broker.bootstrap, "--describe", "--all", "--broker", str(broker.node_id)
    )
    assert result.returncode == 0, result.stderr
    heading, *lines = result.stdout.splitlines()
    assert heading == f"All configs for broker {broker.node_id} are:"
    configs = {}
    for line in lines:
        match = _LINE.match(line)
        assert match is not None, line
        name, value, sensitive = match.groups()
        configs[name] = DescribedConfig(value=None if value == "null" else value, is_sensitive=sensitive == "true")
    return configs


def run_and_describe(broker: RealBroker, extra_properties: str) -> dict[str, DescribedConfig]:
    """Append to the broker's server.properties, and run it for long enough to describe its configs."""
    broker.format()
    with (broker.folder / "server.properties").open("a", encoding="iso-8859-1") as file:
        file.write(extra_properties)
    try:
        broker.launch()
        broker.wait_until_ready()
        return describe_configs(broker)
    finally:
        broker.stop()


def select_set_configs(described: dict[str, DescribedConfig], extra_properties: str) -> dict[str, str | None]:
    """Return the configs that have a value. A secret's value is hidden, so only the file shows whether it is set."""
    configured_names = {line.partition("=")[0] for line in extra_properties.splitlines()}
    values = {name: config.value for name, config in described.items() if config.value is not None}
    secrets = {name: None for name, config in described.items() if config.is_sensitive and name in configured_names}
    return values | secrets


@pytest.mark.parametrize(
    ("extra_properties", "unknown_names", "internal_names"),
    [
        pytest.param("", set(), set(), id="only required configs"),
        pytest.param(UNUSUAL_VALUES, set(), set(), id="values"),
        pytest.param(UNUSUAL_NAMES, UNKNOWN_NAMES, INTERNAL_NAMES, id="names"),
        pytest.param(UNUSUAL_SYNTAX, set(), set(), id="syntax"),
    ],
)
def test_collected_configs_match_a_real_broker(
    real_controller, broker_id, tmp_path, extra_properties, unknown_names, internal_names
):
    """Values have exactly the same text, secrets have no value, and internal and unknown configs are omitted."""
    described = run_and_describe(RealBroker(real_controller, broker_id, folder=tmp_path), extra_properties)
    file = tmp_path / "server.properties"

    reported = dict(collect_static_configs(file))

    mock_broker_settings = BrokerSettings.of(config=file, bootstrap_controller=real_controller.bootstrap)
    # The mock broker advertises no address from a file.
    assert dict(mock_broker_settings.static_configs) == reported | {"advertised.listeners": "PLAINTEXT://127.0.0.1:1"}
    assert _CANARY not in str(reported)
    # A real broker derives broker.id from node.id, while we report the default.
    assert reported.pop("broker.id") == "-1"
    assert described.pop("broker.id") == DescribedConfig(value=str(broker_id), is_sensitive=False)
    assert len(reported) > 290, "the comparison must include the defaults, not only the lines of the file"

    expected = select_set_configs(described, extra_properties)
    for name in unknown_names:
        assert expected.pop(name) is None
    for name in internal_names:
        del expected[name]
    assert reported == expected
