"""Creates the certificates of ``--tls auto``, and the files that clients need for them.

Each mock creates a certificate authority unless its TLS directory has one. A new certificate is signed at each start,
since the advertised hosts may have changed.
"""

from __future__ import annotations

import os
import tempfile
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import trustme
from javaproperties import join_key_value

from kafkaproto.common.command_options import OptionError

_AUTHORITY_FILE_NAME = "authority.pem"
_WORLD_READABLE_MODE = 0o644
_ORGANIZATION = "mock-controller"
_LOCAL_HOSTS = ("localhost", "127.0.0.1", "::1")


class CertificateAuthority:
    """Signs certificates, which clients trust if they have the authority's own certificate."""

    def __init__(self, directory: Path | None = None) -> None:
        """Load the authority in ``directory``, or create one. Raises ``OptionError`` if that fails."""
        self._authority = trustme.CA() if directory is None else _load_or_create_authority(directory)

    @property
    def certificate(self) -> str:
        """The authority's own certificate, in PEM."""
        return self._authority.cert_pem.bytes().decode()

    def trust_store(self) -> Mapping[str, str]:
        """Return the client settings that trust this authority."""
        return {"ssl.truststore.type": "PEM", "ssl.truststore.certificates": self.certificate}

    def key_store(self, owner: str, hosts: Iterable[str] = ()) -> Mapping[str, str]:
        """Create a key and its certificate, and return Kafka's key store settings for them.

        The certificate has ``owner`` as its common name, and is valid for ``hosts`` and for loopback. Raises
        ``OptionError`` if a certificate can't name one of the hosts.
        """
        from cryptography.hazmat.primitives.serialization import (
            Encoding,
            NoEncryption,
            PrivateFormat,
            load_pem_private_key,
        )

        unique_hosts = dict.fromkeys([*_LOCAL_HOSTS, *hosts])
        try:
            issued = self._authority.issue_cert(
                *unique_hosts,
                common_name=owner,
                organization_unit_name=_ORGANIZATION,
                organization_name=_ORGANIZATION,
            )
        except ValueError as error:
            raise OptionError(f"--tls: a certificate can't name one of the hosts: {error}") from None

        # The key is converted to PKCS #8, because Java reads keys in no other form.
        key = load_pem_private_key(issued.private_key_pem.bytes(), password=None)
        key_pem = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()).decode()
        chain_pem = "".join(pem.bytes().decode() for pem in issued.cert_chain_pems)
        return {"ssl.keystore.type": "PEM", "ssl.keystore.key": key_pem, "ssl.keystore.certificate.chain": chain_pem}


def _load_or_create_authority(directory: Path) -> trustme.CA:
    path = directory / _AUTHORITY_FILE_NAME
    try:
        directory.mkdir(parents=True, exist_ok=True)
        if not path.exists():
            authority = trustme.CA()
            _write_once(path, authority.private_key_pem.bytes() + authority.cert_pem.bytes())
        # The file is read even after it was just written, because another mock may have created it first.
        data = path.read_bytes()
    except OSError as error:
        raise OptionError(f"--tls-dir: {error.filename or path}: {error.strerror or error}") from None

    try:
        return trustme.CA.from_pem(cert_bytes=data, private_key_bytes=data)
    except ValueError:
        raise OptionError(f"--tls-dir: {path} is damaged; delete it to create a new certificate authority") from None


def _write_once(path: Path, data: bytes) -> None:
    """Create the file atomically. If another mock creates it first, that mock's file is kept."""
    descriptor, temporary_path = tempfile.mkstemp(dir=path.parent)
    with os.fdopen(descriptor, "wb") as file:
        file.write(data)
    try:
        os.link(temporary_path, path)
    except FileExistsError:
        pass
    finally:
        Path(temporary_path).unlink()


@dataclass(frozen=True, slots=True, repr=False)
class ClientFiles:
    """The files for clients: the CA certificate, and Kafka client properties."""

    certificate: str
    settings: Mapping[str, str]
    directory: Path | None = None

    @contextmanager
    def written(self) -> Iterator[Mapping[str, str]]:
        """Write the files, and yield their paths by their field names in the ready line.

        Files in ``directory`` are kept. Without that directory they are temporary, and deleted on exit.
        """
        if self.directory is not None:
            yield self._write(self.directory)
            return
        with tempfile.TemporaryDirectory(prefix="mock-controller-", ignore_cleanup_errors=True) as directory:
            yield self._write(Path(directory))

    def _write(self, directory: Path) -> Mapping[str, str]:
        ca_path = directory / "ca.pem"
        properties_path = directory / "client.properties"
        properties = "".join(f"{join_key_value(name, value)}\n" for name, value in self.settings.items())

        _replace_file(ca_path, self.certificate)
        _replace_file(properties_path, properties)
        ca_path.chmod(_WORLD_READABLE_MODE)
        return {"ca_file": str(ca_path.absolute()), "client_properties": str(properties_path.absolute())}


def _replace_file(path: Path, text: str) -> None:
    """Write a file that only its owner can read.

    The file is replaced atomically, because another mock may be reading or writing it.
    """
    descriptor, temporary_path = tempfile.mkstemp(dir=path.parent)
    with os.fdopen(descriptor, "w", encoding="ascii") as file:
        file.write(text)
    Path(temporary_path).replace(path)
