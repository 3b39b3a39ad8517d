"""``apply`` predicts exactly which TLS libraries reject a server's certificate for its purpose."""

from __future__ import annotations

import socket
import ssl
import subprocess
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

import pytest
import trio
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding
from OpenSSL import SSL

from kafkaupgrade.rollout.cluster.tls_offers import describe_traits
from mockcontroller.testing.plugin import GetKafkaTools
from tests.support.programs import require_program
from tests.support.real_kafka.java_programs import run_java
from tests.support.releases import NEWEST
from tests.support.server_certificates import (
    FOR_ANYTHING,
    FOR_BOTH,
    FOR_CLIENTS,
    FOR_SERVERS,
    HOST,
    accept_handshake,
    build_context,
    build_key_usage,
    issue_authority,
    issue_server,
    read_offer_of,
)

Client = Callable[[Sequence[str]], list[str]]
"""Takes lines with a port and the file of a root, and returns ``true`` or ``false`` for each."""

TIMEOUT_S = 120
ROOT = issue_authority("root")
NETSCAPE_TYPE = x509.ObjectIdentifier("2.16.840.1.113730.1.1")
EXTENDED_USAGES = {
    "no extension": [],
    "serverAuth": [FOR_SERVERS],
    "clientAuth": [FOR_CLIENTS],
    "both": [FOR_BOTH],
    "any": [FOR_ANYTHING],
    "any and serverAuth": [x509.ExtendedKeyUsage([*FOR_ANYTHING, *FOR_SERVERS])],
    "Microsoft's SGC": [x509.ExtendedKeyUsage([x509.ObjectIdentifier("1.3.6.1.4.1.311.10.3.3")])],
    "Netscape's SGC": [x509.ExtendedKeyUsage([x509.ObjectIdentifier("2.16.840.1.113730.4.1")])],
}
OTHER_USAGES = {
    **{
        name: [build_key_usage(name)]
        for name in ("digital_signature", "key_encipherment", "key_agreement", "content_commitment")
    },
    "Netscape's client": [x509.UnrecognizedExtension(NETSCAPE_TYPE, b"\x03\x02\x07\x80")],
    "Netscape's server": [x509.UnrecognizedExtension(NETSCAPE_TYPE, b"\x03\x02\x06\x40")],
}
HANDSHAKES = {
    "TLS 1.3": (SSL.TLS1_3_VERSION, b"DEFAULT"),
    "TLS 1.2": (SSL.TLS1_2_VERSION, b"ECDHE-RSA-AES128-GCM-SHA256"),
    "RSA key exchange": (SSL.TLS1_2_VERSION, b"AES128-GCM-SHA256"),
}


def build_servers(version: int, ciphers: bytes) -> dict[str, SSL.Context]:
    chains = {name: [issue_server(ROOT, *usages)] for name, usages in (EXTENDED_USAGES | OTHER_USAGES).items()}
    for name, usages in EXTENDED_USAGES.items():
        issuer = issue_authority("issuer", ROOT, *usages)
        chains[f"issuer with {name}"] = [issue_server(issuer, FOR_SERVERS), issuer]
    servers = {name: build_context(chain, version) for name, chain in chains.items()}
    for context in servers.values():
        context.set_cipher_list(ciphers)
    return servers


def run_openssl(lines: Sequence[str]) -> list[str]:
    results = []
    for line in lines:
        port, root_file = line.split(" ", 1)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.set_ciphers("DEFAULT")
        context.load_verify_locations(root_file)
        with socket.create_connection(("127.0.0.1", int(port)), TIMEOUT_S) as connection:
            try:
                context.wrap_socket(connection, server_hostname=HOST).close()
                results.append("true")
            except ssl.SSLError:
                results.append("false")
    return results


def run_go(lines: Sequence[str]) -> list[str]:
    command = ["go", "run", str(Path(__file__).with_name("handshakes.go"))]
    return subprocess.check_output(command, input="\n".join(lines), text=True, timeout=TIMEOUT_S).split()


def list_rejected(client: Client, servers: dict[str, SSL.Context], root_file: Path) -> list[str]:
    with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor(1) as pool:
        listener.settimeout(TIMEOUT_S)
        results = pool.submit(client, [f"{listener.getsockname()[1]} {root_file}"] * len(servers))
        for context in servers.values():
            connection, _ = listener.accept()
            accept_handshake(context, connection)
        return [name for name, result in zip(servers, results.result(), strict=True) if result != "true"]


@pytest.mark.parametrize(("version", "ciphers"), HANDSHAKES.values(), ids=HANDSHAKES)
@pytest.mark.parametrize("library", ["Java", "OpenSSL", "Go"])
def test_predicted_rejections_are_those_of_the_real_library(
    library: str, version: int, ciphers: bytes, kafka_tools: GetKafkaTools, tmp_path: Path
) -> None:
    client: Client = run_openssl
    if library == "Java":
        client = partial(run_java, kafka_tools(NEWEST), "Handshakes.java")
    elif library == "Go":
        require_program("go")
        client = run_go
    root_file = tmp_path / "root.pem"
    root_file.write_bytes(ROOT.certificate.public_bytes(Encoding.PEM))
    servers = build_servers(version, ciphers)
    traits = {
        name: describe_traits(trio.run(read_offer_of, server), datetime.now(UTC)) for name, server in servers.items()
    }

    rejected = list_rejected(client, servers, root_file)

    assert "clientAuth" in rejected
    assert rejected == [name for name in servers if library in traits[name]["rejections"]]
