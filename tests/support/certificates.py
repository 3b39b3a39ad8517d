"""Keys and certificates of an authority made for a test, in the forms that Kafka's settings take."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from pathlib import Path

import trustme
from cryptography import x509
from cryptography.hazmat.primitives.serialization import BestAvailableEncryption, load_pem_private_key, pkcs12

PASSWORD = "store-password-51c7"


class RenewingAuthority(trustme.CA):
    """Keeps the subject, without which a broker accepts no other key store."""

    def issue_cert(self, *names, **options):
        return super().issue_cert(*names, organization_unit_name="brokers", **options)


@dataclass(frozen=True)
class Certificates:
    """A certificate authority that writes its stores to a directory."""

    directory: Path
    authority: trustme.CA

    def write_trust_store(self) -> dict[str, str]:
        """Write a trust store with the authority, and return its settings."""
        path = self.directory / "ca.pem"
        self.authority.cert_pem.write_to_path(path)
        return {"ssl.truststore.location": str(path), "ssl.truststore.type": "PEM"}

    def write_key_store(self, *names: str, not_after: datetime | None = None) -> dict[str, str]:
        """Write a PKCS12 key store whose certificate has these names, and return its settings."""
        signed = self.authority.issue_cert(*names, not_after=not_after)
        chain = [x509.load_pem_x509_certificate(pem.bytes()) for pem in signed.cert_chain_pems]
        key_store = pkcs12.serialize_key_and_certificates(
            name=b"own",
            key=load_pem_private_key(signed.private_key_pem.bytes(), password=None),
            cert=chain[0],
            cas=chain[1:],
            encryption_algorithm=BestAvailableEncryption(PASSWORD.encode()),
        )
        suffix = "-expired" if not_after else ""
        path = self.directory / f"{names[0]}{suffix}.p12"
        path.write_bytes(key_store)
        return {"ssl.keystore.location": str(path), "ssl.keystore.password": PASSWORD, "ssl.keystore.type": "PKCS12"}

    def write_controller_properties(self, *names: str, client_auth: str = "none") -> Path:
        """Write the server.properties of a mock whose controller listener has a certificate with these names."""
        properties = {
            "listeners": "CONTROLLER://127.0.0.1:0",
            "controller.listener.names": "CONTROLLER",
            "listener.security.protocol.map": "CONTROLLER:SSL",
            "ssl.client.auth": client_auth,
            **self.write_trust_store(),
            **self.write_key_store(*names),
        }
        path = self.directory / "server.properties"
        path.write_text("".join(f"{name}={value}\n" for name, value in properties.items()))
        return path
