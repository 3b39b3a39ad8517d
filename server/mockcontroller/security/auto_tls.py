"""Generated certificates (``--tls auto``), and the files that clients need for them.

Each mock creates an authority unless its directory has one. A new certificate is signed at each start, since the
advertised hosts may have changed.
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

from mockcontroller.options.table import OptionError

_AUTHORITY = "authority.pem"
_FOR_ALL = 0o644
_ORGANIZATION = "mock-controller"
_LOCAL = ("localhost", "127.0.0.1", "::1")


class CertificateAuthority:
    """Signs certificates. Clients that have its own certificate trust them."""

    def __init__(self, folder: Path | None = None) -> None:
        """Load the directory's authority, or create one. Raises ``OptionError`` if the directory is unusable."""
        self._made = trustme.CA() if folder is None else _kept(folder)

    @property
    def certificate(self) -> str:
        """In PEM."""
        return self._made.cert_pem.bytes().decode()

    def trust_store(self) -> Mapping[str, str]:
        """The client settings that trust this authority."""
        return {"ssl.truststore.type": "PEM", "ssl.truststore.certificates": self.certificate}

    def key_store(self, owner: str, hosts: Iterable[str] = ()) -> Mapping[str, str]:
        """Kafka's settings for a new key. Its certificate names the owner, and the hosts beside those of this machine.

        Raises ``OptionError`` if a certificate can't name one of them.
        """
        from cryptography.hazmat.primitives.serialization import (
            Encoding,
            NoEncryption,
            PrivateFormat,
            load_pem_private_key,
        )

        try:
            signed = self._made.issue_cert(
                *dict.fromkeys([*_LOCAL, *hosts]),
                common_name=owner,
                organization_unit_name=_ORGANIZATION,
                organization_name=_ORGANIZATION,
            )
        except ValueError as error:
            raise OptionError(f"--tls: a certificate can't name one of the hosts: {error}") from None
        # Java reads keys in no other form.
        key = load_pem_private_key(signed.private_key_pem.bytes(), None)
        text = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()).decode()
        chain = "".join(pem.bytes().decode() for pem in signed.cert_chain_pems)
        return {"ssl.keystore.type": "PEM", "ssl.keystore.key": text, "ssl.keystore.certificate.chain": chain}


def _kept(directory: Path) -> trustme.CA:
    path = directory / _AUTHORITY
    try:
        directory.mkdir(parents=True, exist_ok=True)
        if not path.exists():
            made = trustme.CA()
            _write_once(path, made.private_key_pem.bytes() + made.cert_pem.bytes())
        data = path.read_bytes()
    except OSError as error:
        raise OptionError(f"--tls-dir: {error.filename or path}: {error.strerror or error}") from None
    try:
        return trustme.CA.from_pem(data, data)
    except ValueError:
        raise OptionError(f"--tls-dir: {path} is damaged; delete it to create a new certificate authority") from None


def _write_once(path: Path, data: bytes) -> None:
    """Write the file, unless another mock does that at the same time."""
    descriptor, name = tempfile.mkstemp(dir=path.parent)
    with os.fdopen(descriptor, "wb") as file:
        file.write(data)
    try:
        os.link(name, path)
    except FileExistsError:
        pass
    finally:
        Path(name).unlink()


@dataclass(frozen=True, slots=True, repr=False)
class ClientFiles:
    """The files for clients: the CA certificate, and Kafka client properties."""

    certificate: str
    settings: Mapping[str, str]
    folder: Path | None = None

    @contextmanager
    def written(self) -> Iterator[Mapping[str, str]]:
        """The paths of the files, by what the ready line calls them.

        They stay if they have a directory of their own. Otherwise they are deleted at the end.
        """
        if self.folder is not None:
            yield self._write(self.folder)
            return
        with tempfile.TemporaryDirectory(prefix="mock-controller-", ignore_cleanup_errors=True) as directory:
            yield self._write(Path(directory))

    def _write(self, directory: Path) -> Mapping[str, str]:
        properties = "".join(f"{join_key_value(*entry)}\n" for entry in self.settings.items())
        found = {"ca_file": directory / "ca.pem", "client_properties": directory / "client.properties"}
        for path, text in zip(found.values(), (self.certificate, properties), strict=True):
            # Another mock may read or write the same file now. Only the owner can read what is made in this way.
            descriptor, name = tempfile.mkstemp(dir=directory)
            with os.fdopen(descriptor, "w", encoding="ascii") as file:
                file.write(text)
            Path(name).replace(path)
        found["ca_file"].chmod(_FOR_ALL)
        return {name: str(path.absolute()) for name, path in found.items()}
