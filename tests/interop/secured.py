"""Listeners of real nodes that are secured in each way, and what clients need to know of them."""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta

from kafkaproto.client import AdminClient
from kafkaproto.messages import (
    AlterUserScramCredentialsRequest,
    AlterUserScramCredentialsResponse,
    RegisterBrokerRecord,
    RegisterControllerRecord,
)
from kafkaproto.messages.alter_user_scram_credentials_request import ScramCredentialUpsertion
from kafkaproto.records.entries import read_entries
from kafkaproto.records.log import read_log
from tests.certificates import Certificates

from .real_kafka import RealController

LISTENERS: Mapping[str, str] = {
    "TLS": "SSL",
    "MUTUAL": "SSL",
    "EXPIRED": "SSL",
    "ELSEWHERE": "SSL",
    "LOGIN": "SASL_SSL",
    "OPEN_LOGIN": "SASL_PLAINTEXT",
}
"""Each with its security protocol. The certificate of the first two and of LOGIN is good for 127.0.0.1."""

ALICE = "alice-d3c1"
CAROL = "pässwört½-77aa"
"""Passwords: that of alice is for PLAIN, and carol has one for SCRAM."""

_MODULES = {"plain": "plain.Plain", "scram-sha-256": "scram.Scram", "scram-sha-512": "scram.Scram",
            "oauthbearer": "oauthbearer.OAuthBearer"}  # fmt: skip


def server_properties(certificates: Certificates) -> Mapping[str, str]:
    """What a node with these listeners has in its ``server.properties``."""
    expired = certificates.key("127.0.0.1", not_after=datetime.now(UTC) - timedelta(days=1))
    found = {
        **certificates.trust(),
        **certificates.key("127.0.0.1"),
        **{f"listener.name.expired.{name}": value for name, value in expired.items()},
        **{f"listener.name.elsewhere.{name}": value for name, value in certificates.key("elsewhere.example").items()},
        "listener.name.mutual.ssl.client.auth": "required",
        # So short that each test of a longer session would see it.
        "connections.max.reauth.ms": "3000",
        "num.network.threads": "1",
    }
    options = {"plain": f'user_alice="{ALICE}"', "oauthbearer": 'unsecuredLoginStringClaim_sub="node"'}
    for listener in ("login", "open_login"):
        found[f"listener.name.{listener}.sasl.enabled.mechanisms"] = ",".join(_MODULES).upper()
        for mechanism, module in _MODULES.items():
            found[f"listener.name.{listener}.{mechanism}.sasl.jaas.config"] = jaas(module, options.get(mechanism, ""))
    return found


def jaas(module: str, options: str) -> str:
    return f"org.apache.kafka.common.security.{module}LoginModule required {options};"


def password(mechanism: str, user: str, secret: str) -> dict[str, str]:
    """The settings of a client that logs in by a password."""
    options = f'username="{user}" password="{secret}"'
    return {"sasl.mechanism": mechanism, "sasl.jaas.config": jaas(_MODULES[mechanism.lower()], options)}


async def add_carol(admin: AdminClient) -> None:
    """Let the cluster know carol's password."""
    salt = b"salt of carol"
    rounds = 4096
    for mechanism, hash_name in ((1, "sha256"), (2, "sha512")):
        salted = hashlib.pbkdf2_hmac(hash_name, CAROL.encode(), salt, rounds)
        change = ScramCredentialUpsertion(
            name="carol", mechanism=mechanism, iterations=rounds, salt=salt, salted_password=salted
        )
        # A request may change each user only once.
        request = AlterUserScramCredentialsRequest(deletions=[], upsertions=[change])
        answer = await admin.request(request, AlterUserScramCredentialsResponse)
        assert answer.results[0].error_code == 0, answer.results


def ports(controller: RealController) -> tuple[Mapping[str, int], Mapping[str, int]]:
    """The port of each listener of the controller, and of its broker. Others may have registered after them."""
    found = _read_ports(controller)
    return found[RegisterControllerRecord], found[RegisterBrokerRecord]


def read_controller_ports(controller: RealController) -> Mapping[str, int]:
    """The port of each listener of a controller, which needs no broker."""
    return _read_ports(controller)[RegisterControllerRecord]


def _read_ports(controller: RealController) -> Mapping[type, Mapping[str, int]]:
    found: dict[type, Mapping[str, int]] = {}
    for batch in read_log(next(controller.folder.rglob("__cluster_metadata-0")), tail=[]):
        for record in (entry.message for entry in read_entries(batch)):
            if isinstance(record, RegisterControllerRecord | RegisterBrokerRecord):
                found.setdefault(type(record), {one.name: one.port for one in record.end_points})
    return found
