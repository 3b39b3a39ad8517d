"""Builds the facts of clusters with TLS or SASL, whose running nodes hide the values that real nodes hide."""

from kafkaupgrade.facts.cluster import StaticConfig
from tests.support.upgrade.clusters import build_cluster
from tests.upgrade.situations import UNOBSERVABLE

PASSWORD = "canary-password"
PROTOCOLS = "listener.security.protocol.map"
TLS = {PROTOCOLS: "CONTROLLER:SSL,CLIENT:SSL"}
MUTUAL_TLS = TLS | {"ssl.client.auth": "required"}

_HIDDEN_SUFFIXES = ("super.users", "allow.everyone.if.no.acl.found", "sasl.jaas.config")


def format_jaas_name(listener, mechanism):
    return f"listener.name.{listener}.{mechanism.lower()}.sasl.jaas.config"


def format_jaas_config(user, options=""):
    module = "org.apache.kafka.common.security.scram.ScramLoginModule"
    return f'{module} required username="{user}" password="{PASSWORD}" {options};'


def build_sasl_settings(mechanism):
    """Return the settings of nodes that connect to controllers as "quorum", and to brokers as "replica"."""
    return {
        PROTOCOLS: "CONTROLLER:SASL_SSL,CLIENT:SASL_SSL",
        "sasl.enabled.mechanisms": "GSSAPI,PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
        "sasl.mechanism.controller.protocol": mechanism,
        "sasl.mechanism.inter.broker.protocol": mechanism,
        format_jaas_name("controller", mechanism): format_jaas_config("quorum"),
        format_jaas_name("client", mechanism): format_jaas_config("replica"),
    }


def build_secured_cluster(running, edits=(), *, node_ids=(1, 2, 3), voters=None, has_files=True):
    """Build brokers that run with these settings, and whose files have these edits. ``None`` removes a line.

    By default the brokers are also the voters.
    """
    facts = build_cluster(voters=voters or node_ids, brokers=node_ids)
    configs = {}
    for node_id, config in facts.static_configs.items():
        listeners = f"CONTROLLER://c{node_id}:9093,CLIENT://c{node_id}:9092"
        common = {"listeners": listeners, "inter.broker.listener.name": "CLIENT"}
        started_with = {**config.current, **common, PROTOCOLS: "CONTROLLER:PLAINTEXT,CLIENT:PLAINTEXT", **running}
        described = started_with | {name: UNOBSERVABLE for name in started_with if name.endswith(_HIDDEN_SUFFIXES)}
        written = {name: value for name, value in (started_with | dict(edits)).items() if value is not None}
        configs[node_id] = StaticConfig(current=described, next=written if has_files else described)
    return facts.with_static_configs(configs)
