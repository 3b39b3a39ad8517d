"""Clusters with authentication and ACLs."""

from __future__ import annotations

import trustme

from kafkaproto.client import ClientConfig
from tests.certificates import Certificates
from tests.interop.secured import build_password_settings, format_jaas_config

from .network import format_host_name
from .node import BROKER, CONTROLLER

AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
_SCRAM = "SCRAM-SHA-256"


def allow(cluster, user, *arguments):
    """Add ACLs with Kafka's own tool."""
    connection = ["--bootstrap-server", cluster.brokers, *cluster.broker_credentials]
    broker = cluster.list_running(BROKER)[0]
    result = broker.tools.acls(*connection, "--add", "--allow-principal", f"User:{user}", *arguments)
    assert result.returncode == 0, result.stdout + result.stderr


def allow_on_cluster(cluster, user, *operations):
    allow(cluster, user, "--cluster", *(f"--operation={name}" for name in operations))


def boot_with_separate_credentials(cluster, release, roles, level):
    """Start brokers with SCRAM and controllers with mutual TLS. Everyone but ``operator`` is a super user.

    Returns the client properties files of ``operator``, ``node`` and ``certificate``.
    """
    certificates = Certificates(cluster.directory, trustme.CA())
    cluster.settings |= {
        **AUTHORIZER,
        **certificates.write_trust_store(),
        "super.users": "User:node",
        "listener.security.protocol.map": "CONTROLLER:SSL,CLIENT:SASL_PLAINTEXT",
        "ssl.client.auth": "required",
        "ssl.principal.mapping.rules": "RULE:^.+$/node/",
        "sasl.enabled.mechanisms": _SCRAM,
        "sasl.mechanism.inter.broker.protocol": _SCRAM,
        "listener.name.client.scram-sha-256.sasl.jaas.config": format_jaas_config(
            "scram.Scram", 'username="node" password="node"'
        ),
    }
    for node in cluster.define(release, roles, level=level):
        node.settings |= certificates.write_key_store(node.host, format_host_name(node.node_id))
        if CONTROLLER in node.roles:
            for user in ("node", "operator"):
                node.storage_options += ["--add-scram", f"{_SCRAM}=[name={user},password={user}]"]
    clients = {
        "operator": {"security.protocol": "SASL_PLAINTEXT", **build_password_settings(_SCRAM, "operator", "operator")},
        "node": {"security.protocol": "SASL_PLAINTEXT", **build_password_settings(_SCRAM, "node", "node")},
        "certificate": {
            "security.protocol": "SSL",
            **certificates.write_trust_store(),
            **certificates.write_key_store("client.test"),
        },
    }
    files = {name: cluster.write_client_properties(name, properties) for name, properties in clients.items()}
    cluster.controller_config = ClientConfig.from_properties(clients["certificate"])
    cluster.broker_credentials = ["--command-config", files["node"]]
    cluster.topics.security = {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": _SCRAM,
        "sasl.username": "node",
        "sasl.password": "node",
    }
    cluster.start_all()
    return files
