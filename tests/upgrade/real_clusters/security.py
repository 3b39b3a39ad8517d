"""Clusters with authentication and ACLs."""

from __future__ import annotations

from typing import NamedTuple

import trustme

from kafkaproto.client import ClientConfig
from tests.support.certificates import Certificates
from tests.support.real_kafka.secured import build_password_settings, format_jaas_config

from .network import format_host_name
from .node import BROKER, CONTROLLER

AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
_SCRAM = "SCRAM-SHA-256"
_MAP_EVERY_CERTIFICATE_TO_NODE = "RULE:^.+$/node/"


class ClientFiles(NamedTuple):
    """The paths of the client properties files for a secured cluster."""

    operator: str
    """For brokers, as the user "operator", who has no permissions until ACLs grant them."""
    node: str
    """For brokers, as the super user "node"."""
    certificate: str
    """For controllers, as the super user "node"."""


def allow(cluster, user, *arguments):
    """Add ACLs with Kafka's own tool."""
    connection = ["--bootstrap-server", cluster.broker_addresses, *cluster.broker_credentials]
    broker = cluster.list_running(BROKER)[0]
    result = broker.tools.acls(*connection, "--add", "--allow-principal", f"User:{user}", *arguments)
    assert result.returncode == 0, result.stdout + result.stderr


def allow_on_cluster(cluster, user, *operations):
    allow(cluster, user, "--cluster", *(f"--operation={name}" for name in operations))


def build_sasl_ssl_settings():
    """Return the server properties for PLAIN over TLS, with the users "node" and "operator". Names are passwords."""
    options = 'username="node" password="node" user_node="node" user_operator="operator"'
    jaas_config = format_jaas_config("plain.Plain", options=options)
    return {
        "listener.security.protocol.map": "CONTROLLER:SASL_SSL,CLIENT:SASL_SSL",
        "super.users": "User:node",
        "sasl.enabled.mechanisms": "PLAIN",
        "sasl.mechanism.controller.protocol": "PLAIN",
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "listener.name.client.plain.sasl.jaas.config": jaas_config,
        "listener.name.controller.plain.sasl.jaas.config": jaas_config,
    }


def build_sasl_ssl_client(user, trust):
    return {"security.protocol": "SASL_SSL", **trust, **build_password_settings("PLAIN", user=user, password=user)}


def authenticate_traffic(cluster, trust):
    """Let the test's own traffic use PLAIN over TLS, as the super user."""
    cluster.topics.security = {
        "security.protocol": "SASL_SSL",
        "sasl.mechanism": "PLAIN",
        "sasl.username": "node",
        "sasl.password": "node",
        "ssl.ca.location": trust["ssl.truststore.location"],
    }


def boot_with_separate_credentials(cluster, release, roles, metadata_version):
    """Start brokers with SCRAM and controllers with mutual TLS, and return the `ClientFiles`.

    Each SCRAM user's password is the user's name.
    """
    certificates = Certificates(cluster.directory, trustme.CA())
    cluster.settings |= _write_server_settings(certificates)
    for node in cluster.define(release, roles, metadata_version=metadata_version):
        _add_node_credentials(node, certificates)
    files = _configure_clients(cluster, certificates)
    cluster.start_all()
    return files


def _write_server_settings(certificates):
    """Write the trust store, and return the server properties that all nodes share."""
    return {
        **AUTHORIZER,
        **certificates.write_trust_store(),
        "super.users": "User:node",
        "listener.security.protocol.map": "CONTROLLER:SSL,CLIENT:SASL_PLAINTEXT",
        "ssl.client.auth": "required",
        "ssl.principal.mapping.rules": _MAP_EVERY_CERTIFICATE_TO_NODE,
        "sasl.enabled.mechanisms": _SCRAM,
        "sasl.mechanism.inter.broker.protocol": _SCRAM,
        "listener.name.client.scram-sha-256.sasl.jaas.config": format_jaas_config(
            "scram.Scram", 'username="node" password="node"'
        ),
    }


def _add_node_credentials(node, certificates):
    """Give the node a key store, and have a controller's storage formatted with the SCRAM users."""
    node.settings |= certificates.write_key_store(node.host, format_host_name(node.node_id))
    if CONTROLLER in node.roles:
        for user in ("node", "operator"):
            node.storage_options += ["--add-scram", f"{_SCRAM}=[name={user},password={user}]"]


def _write_scram_properties(cluster, user):
    properties = {"security.protocol": "SASL_PLAINTEXT", **build_password_settings(_SCRAM, user=user, password=user)}
    return cluster.write_client_properties(user, properties)


def _configure_clients(cluster, certificates):
    """Authenticate the test's own clients as the super user, and write and return the `ClientFiles`."""
    mutual_tls = {
        "security.protocol": "SSL",
        **certificates.write_trust_store(),
        **certificates.write_key_store("client.test"),
    }
    files = ClientFiles(
        operator=_write_scram_properties(cluster, user="operator"),
        node=_write_scram_properties(cluster, user="node"),
        certificate=cluster.write_client_properties("certificate", mutual_tls),
    )
    cluster.controller_config = ClientConfig.from_properties(mutual_tls)
    cluster.broker_credentials = ["--command-config", files.node]
    cluster.topics.security = {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": _SCRAM,
        "sasl.username": "node",
        "sasl.password": "node",
    }
    return files
