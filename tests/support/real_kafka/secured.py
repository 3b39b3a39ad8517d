"""Configures TLS and SASL listeners on real nodes, and provides the credentials and ports that their clients need."""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta

from kafkaproto.client import AdminClient
from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.messages import (
    AlterUserScramCredentialsRequest,
    AlterUserScramCredentialsResponse,
    RegisterBrokerRecord,
    RegisterControllerRecord,
)
from kafkaproto.messages.alter_user_scram_credentials_request import ScramCredentialUpsertion
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records.entries import read_entries
from kafkaproto.records.log import read_log
from tests.support.certificates import Certificates
from tests.support.real_kafka.nodes import RealController

LISTENERS: Mapping[str, str] = {
    "TLS": "SSL",
    "MUTUAL": "SSL",  # Requires a client certificate.
    "EXPIRED": "SSL",  # Presents an expired certificate.
    "ELSEWHERE": "SSL",  # Presents the certificate of another host.
    "LOGIN": "SASL_SSL",
    "OPEN_LOGIN": "SASL_PLAINTEXT",  # Authenticates like LOGIN, without encryption.
}
"""The security protocol of each listener. TLS, MUTUAL and LOGIN have a valid certificate for 127.0.0.1."""

ALICE_PASSWORD = "alice-d3c1"
CAROL_PASSWORD = "pässwört½-77aa"
"""Alice authenticates with PLAIN, and Carol with SCRAM."""

_LOGIN_MODULES = {
    "plain": "plain.Plain",
    "scram-sha-256": "scram.Scram",
    "scram-sha-512": "scram.Scram",
    "oauthbearer": "oauthbearer.OAuthBearer",
}
"""The JAAS login module of each SASL mechanism, abbreviated as for `format_jaas_config`."""
# The mechanism codes of AlterUserScramCredentials.
_SCRAM_SHA_256 = 1
_SCRAM_SHA_512 = 2


def build_server_properties(certificates: Certificates) -> Mapping[str, str]:
    """Build the ``server.properties`` entries for `LISTENERS`."""
    yesterday = datetime.now(UTC) - timedelta(days=1)
    return {
        **certificates.write_trust_store(),
        **certificates.write_key_store("127.0.0.1"),
        **_scope_to_listener("EXPIRED", certificates.write_key_store("127.0.0.1", not_after=yesterday)),
        **_scope_to_listener("ELSEWHERE", certificates.write_key_store("elsewhere.example")),
        **_scope_to_listener("MUTUAL", {"ssl.client.auth": "required"}),
        **_scope_to_listener("LOGIN", _build_sasl_properties()),
        **_scope_to_listener("OPEN_LOGIN", _build_sasl_properties()),
        # Short enough that any longer test has to re-authenticate.
        "connections.max.reauth.ms": "3000",
        "num.network.threads": "1",
    }


def _scope_to_listener(listener: str, properties: Mapping[str, str]) -> dict[str, str]:
    return {f"listener.name.{listener.lower()}.{name}": value for name, value in properties.items()}


def _build_sasl_properties() -> dict[str, str]:
    """Build the properties of a listener that offers every mechanism."""
    options = {"plain": f'user_alice="{ALICE_PASSWORD}"', "oauthbearer": 'unsecuredLoginStringClaim_sub="node"'}
    properties = {"sasl.enabled.mechanisms": ",".join(_LOGIN_MODULES).upper()}
    for mechanism, module in _LOGIN_MODULES.items():
        properties[f"{mechanism}.sasl.jaas.config"] = format_jaas_config(module, options.get(mechanism, ""))
    return properties


def format_jaas_config(module: str, options: str) -> str:
    """Format ``sasl.jaas.config``. ``module`` is abbreviated: ``plain.Plain`` stands for Kafka's PlainLoginModule."""
    return f"org.apache.kafka.common.security.{module}LoginModule required {options};"


def build_password_settings(mechanism: str, user: str, password: str) -> dict[str, str]:
    """Build the settings of a client that authenticates with a password."""
    options = f'username="{user}" password="{password}"'
    return {
        "sasl.mechanism": mechanism,
        "sasl.jaas.config": format_jaas_config(_LOGIN_MODULES[mechanism.lower()], options),
    }


async def add_carol(admin: AdminClient) -> None:
    """Create Carol's SCRAM credentials."""
    salt = b"salt of carol"
    iterations = 4096
    for mechanism, hash_name in ((_SCRAM_SHA_256, "sha256"), (_SCRAM_SHA_512, "sha512")):
        salted = hashlib.pbkdf2_hmac(hash_name, CAROL_PASSWORD.encode(), salt, iterations)
        change = ScramCredentialUpsertion(
            name="carol", mechanism=mechanism, iterations=iterations, salt=salt, salted_password=salted
        )
        # A request may change each user only once.
        request = AlterUserScramCredentialsRequest(deletions=[], upsertions=[change])
        response = await admin.request(request, AlterUserScramCredentialsResponse)
        assert response.results[0].error_code == ErrorCode.NONE, response.results


def read_ports(controller: RealController) -> tuple[Mapping[str, int], Mapping[str, int]]:
    """Return the listener ports of the first controller and the first broker that registered."""
    ports = _read_registered_ports(controller)
    return ports[RegisterControllerRecord], ports[RegisterBrokerRecord]


def read_controller_ports(controller: RealController) -> Mapping[str, int]:
    """Return the listener ports of the first controller that registered. The cluster needs no broker."""
    return _read_registered_ports(controller)[RegisterControllerRecord]


def _read_registered_ports(controller: RealController) -> Mapping[type, Mapping[str, int]]:
    """Return the ports in the first registration of each record type. Nodes choose these ports when they start."""
    ports: dict[type, Mapping[str, int]] = {}
    partition = next(controller.folder.rglob(METADATA_PARTITION))
    # With `tail`, a last batch that the controller is still writing is skipped.
    for batch in read_log(partition, tail=[]):
        for record in (entry.message for entry in read_entries(batch)):
            if isinstance(record, RegisterControllerRecord | RegisterBrokerRecord):
                ports.setdefault(type(record), {endpoint.name: endpoint.port for endpoint in record.end_points})
    return ports
