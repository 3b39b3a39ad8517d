"""Compares the values that ``apply`` judges with those of Kafka's ``KafkaConfig`` and channel builders."""

from itertools import product

import pytest

from kafkaproto.config import precedence
from kafkaproto.config.builtin import definitions
from kafkaproto.config.precedence import CLIENT_AUTH, LOG_DIRS, MECHANISMS, METADATA_LOG_DIR, SERVER_HANDLER
from kafkaproto.protocol.releases import LAST_TESTED_PATCHES
from kafkaupgrade.rollout.verification.config_harms import RULES
from tests.support.real_kafka.java_programs import run_java
from tests.support.releases import NEWEST_RELEASE

CLIENT = "listener.name.client."
SECURITY = "org.apache.kafka.common.security"
HANDLER = f"{SECURITY}.authenticator.SaslServerCallbackHandler"
BROKER = {
    "process.roles": "broker",
    "node.id": "2",
    "controller.quorum.voters": "1@localhost:9093",
    "controller.listener.names": "CONTROLLER",
    "listeners": "CLIENT://localhost:9092",
    "inter.broker.listener.name": "client",
    "sasl.mechanism.inter.broker.protocol": "PLAIN",
    MECHANISMS: "OAUTHBEARER,PLAIN",
    f"{CLIENT}plain.sasl.jaas.config": f"{SECURITY}.plain.PlainLoginModule required;",
    f"{CLIENT}oauthbearer.sasl.jaas.config": f"{SECURITY}.oauthbearer.OAuthBearerLoginModule required;",
}
LISTENER_VALUES = {
    CLIENT_AUTH: ("required", "requested"),
    MECHANISMS: ("PLAIN", "OAUTHBEARER,PLAIN"),
    SERVER_HANDLER: (HANDLER,),
    "ssl.enabled.protocols": ("TLSv1.3", ""),
    "ssl.cipher.suites": ("TLS_AES_256_GCM_SHA384", ""),
    "ssl.endpoint.identification.algorithm": ("HTTPS", ""),
    "connections.max.reauth.ms": ("1000", "0"),
    "sasl.oauthbearer.expected.audience": ("a", ""),
    "sasl.oauthbearer.expected.issuer": ("a", ""),
    "sasl.oauthbearer.allow.unverified.audience": ("true", "false"),
    "sasl.oauthbearer.allow.unverified.issuer": ("true", "false"),
}
FALLBACK_VALUES = (
    {"log.retention.ms": ("5", "-1"), "log.retention.minutes": ("7", "-2"), "log.retention.hours": ("9", "-1")},
    {"log.flush.interval.ms": ("5",), "log.flush.scheduler.interval.ms": ("7",)},
    {METADATA_LOG_DIR: ("/m", ""), LOG_DIRS: ("/a", "/b, /a"), "log.dir": ("/c", "/d,/c")},
)


def iter_files():
    """Yield files that have each combination of absent and set values for the possible sources of each config."""
    prefixes = ("", CLIENT, f"{CLIENT}oauthbearer.")
    groups = [{prefix + name: texts for prefix in prefixes} for name, texts in LISTENER_VALUES.items()]
    groups += [*FALLBACK_VALUES, {f"{CLIENT}min.insync.replicas": ("3",), f"{CLIENT}log.retention.ms": ("3",)}]
    for protocol, choices in product(("SSL", "SASL_SSL"), product(range(3), repeat=3)):
        file = BROKER | {"listener.security.protocol.map": f"CONTROLLER:PLAINTEXT,CLIENT:{protocol}"}
        for group in groups:
            for (name, texts), choice in zip(group.items(), choices, strict=False):
                if choice < len(texts):
                    file[name] = texts[choice]
        yield file
        yield file | {CLIENT + MECHANISMS: BROKER[MECHANISMS]}


def test_each_judged_config_with_overrides_is_varied():
    assert {name for name in (*RULES, MECHANISMS) if precedence.has_overrides(name)} == LISTENER_VALUES.keys()


@pytest.mark.parametrize("release", ["3.7", "3.9", "4.1", NEWEST_RELEASE])
def test_effective_values_are_those_of_kafka(kafka_tools, release):
    keys = definitions("broker", release).keys
    defaults = {name: key.default_text for name, key in keys.items() if key.default_text}
    files = list(iter_files())
    lines = ["\t".join(map("=".join, file.items())) for file in files]
    judged_names = {*RULES, MECHANISMS}.intersection(keys)

    results = run_java(kafka_tools(dict(LAST_TESTED_PATCHES)[release]), "EffectiveConfigs.java", lines)

    compared_names = set()
    for file, result in zip(files, results, strict=True):
        values = defaults | file
        actual = dict(setting.split("=", 1) for setting in result.split("\t"))
        for name in judged_names:
            for scope in precedence.list_scopes(values, name):
                ours = precedence.resolve_text(values, name, scope)
                theirs = actual[f"{scope.listener}/{scope.mechanism}/{name}" if scope.listener else name]
                if name == SERVER_HANDLER and theirs != HANDLER:
                    # This is the mechanism's built-in handler.
                    theirs = ""
                assert (ours or "none" if name == CLIENT_AUTH else ours) == theirs, (name, scope, file)
                compared_names.add(name)
        for name in (LOG_DIRS, METADATA_LOG_DIR):
            assert ",".join(precedence.list_directories(values, name)) == (actual[name] or "."), file
        assert precedence.name_inter_broker_listener(values) == actual["inter.broker.listener.name"]
    assert compared_names == judged_names
