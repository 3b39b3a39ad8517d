"""Compares the static configs that we collect from a server.properties with those of a real 4.4.0 broker (C7)."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from kafkaproto.config.static import collect_static_configs
from mockcontroller.mock_broker.settings import BrokerSettings

from .real_kafka import RealBroker, RealController

# A name, its value, whether it is sensitive, and where it is from.
_LINE = re.compile(r"^  ([\w.-]+)=(.*) sensitive=(true|false) synonyms=\{.*\}$")
_CANARY = "canary-3d77"

VALUES = """\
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

NAMES = f"""\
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

SYNTAX = """\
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

INTERNAL_AT_KAFKA = {"remote.log.manager.task.retry.jitter"}
"""Internal or plugin configs. A real broker describes them once they are set, but they are not reported (C7)."""


def describe_configs(broker: RealBroker) -> dict[str, tuple[str | None, bool]]:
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
        configs[name] = (None if value == "null" else value, sensitive == "true")
    return configs


@pytest.mark.parametrize("text", ["", VALUES, NAMES, SYNTAX], ids=["required", "values", "names", "form"])
def test_collected_configs_match_a_real_broker(
    real_controller: RealController, controller_id: int, tmp_path: Path, text: str
) -> None:
    """Values have exactly the same text, secrets have no value, and internal and unknown configs are omitted."""
    broker = RealBroker(real_controller, controller_id, folder=tmp_path)
    broker.format()
    file = tmp_path / "server.properties"
    with file.open("a", encoding="iso-8859-1") as properties:
        properties.write(text)
    try:
        broker.launch()
        broker.wait_until_ready()
        described = describe_configs(broker)
    finally:
        broker.stop()

    reported = dict(collect_static_configs(file))
    settings = BrokerSettings.of(config=file, bootstrap_controller=real_controller.bootstrap)
    assert reported == dict(settings.static_configs)
    # A real broker derives broker.id from node.id, while we report the default (C7).
    assert reported.pop("broker.id") == "-1"
    assert described.pop("broker.id") == (str(controller_id), False)
    assert _CANARY not in str(reported)
    assert len(reported) > 290
    check_only_known_public_configs_are_reported(text, reported=reported, described=described)


def check_only_known_public_configs_are_reported(text, *, reported, described):
    """Compare our configs with those that a broker describes when ``text`` is in its server.properties."""
    configured_names = {line.partition("=")[0] for line in text.splitlines()}
    expected = {}
    for name, (value, sensitive) in described.items():
        is_configured_secret = sensitive and name in configured_names
        if value is not None or is_configured_secret:
            expected[name] = None if sensitive else value
    # A real broker treats unknown configs as sensitive.
    unknown = {"my.own", "acme.secret", "super.users", "listener.name.plaintext.unknown.thing"} & configured_names
    for name in unknown:
        assert expected.pop(name) is None
    for name in INTERNAL_AT_KAFKA & configured_names:
        expected.pop(name)
    assert reported == expected
