"""The addresses of ``--dependency`` and ``--output-http``."""

from __future__ import annotations

from collections.abc import Sequence
from ipaddress import ip_address
from itertools import product
from typing import NamedTuple

from everyfault.cases.points import DEPENDENCY_APIS, HTTP_API
from kafkaproto.common.command_options import OptionError
from kafkaproto.protocol.addresses import LOOPBACK_HOSTS, Address


class Dependency(NamedTuple):
    """A server outside Kafka that the application calls, such as a database or an HTTP API.

    The runner listens on ``listen`` and forwards to ``target``. Without a ``target``, the runner responds itself.
    """

    api: str
    """The name of the dependency in a case, as in ``outage@Dependency#1``."""
    listen: Address
    target: Address | None = None

    @property
    def is_http(self) -> bool:
        """Whether the dependency is the API of ``--output-http``, whose requests are parsed and judged."""
        return self.api == HTTP_API

    def __str__(self) -> str:
        addresses = str(self.listen) if self.target is None else f"{self.listen}={self.target}"
        return f"{'--output-http' if self.is_http else '--dependency'} {addresses}"


def parse_dependencies(entries: Sequence[str], output_http: object) -> list[Dependency]:
    """Return the dependencies that ``--dependency`` and ``--output-http`` name. Raises `OptionError`."""
    if len(entries) > len(DEPENDENCY_APIS):
        raise OptionError(f"--dependency: may be given at most {len(DEPENDENCY_APIS)} times")
    pairs = zip(DEPENDENCY_APIS, entries, strict=False)
    dependencies = [_parse_entry(api, text, "--dependency") for api, text in pairs]
    if "=" in str(output_http):
        dependencies.append(_parse_entry(HTTP_API, str(output_http), "--output-http"))
    elif output_http is not None:
        dependencies.append(Dependency(HTTP_API, _parse_listen(str(output_http), "--output-http")))
    for first, second in product(dependencies, repeat=2):
        if first.target is not None and list_aliases(first.target) == list_aliases(second.listen):
            raise OptionError(
                f"{first}: every-fault itself listens on {second.listen}, so choose another port for that"
            )
        if first != second and list_aliases(first.listen) == list_aliases(second.listen):
            raise OptionError(f"{second}: {first} listens there too")
    return dependencies


def list_aliases(address: Address) -> list[Address]:
    """Return the addresses that a client may use for a loopback address, since localhost has several."""
    host = LOOPBACK_HOSTS[0] if address.host.lower() == "localhost" else str(ip_address(address.host))
    hosts = LOOPBACK_HOSTS if host in LOOPBACK_HOSTS else [host]
    return [Address(alias, address.port) for alias in hosts]


def _parse_entry(api: str, text: str, option: str) -> Dependency:
    # The error message does not repeat a URL, since a URL may contain a password.
    if text.count("=") != 1 or "/" in text or "@" in text:
        example = "127.0.0.1:18080=127.0.0.1:8080" if api == HTTP_API else "127.0.0.1:15432=127.0.0.1:5432"
        raise OptionError(f"{option}: expected LISTEN=TARGET, as in {example}")
    listen_text, target_text = text.split("=")
    listen = _parse_listen(listen_text, option)
    target = _parse_address(target_text, option)
    if not target.is_loopback:
        raise OptionError(
            f"{option}: the target {target} must be a loopback address, since each run repeats its writes and "
            "--setup deletes its data; start a throwaway server"
        )
    return Dependency(api, listen, target)


def _parse_listen(text: str, option: str) -> Address:
    address = _parse_address(text, option)
    if not address.is_loopback:
        raise OptionError(f"{option}: {address} must be a loopback address, so that no other machine can reach it")
    return address


def _parse_address(text: str, option: str) -> Address:
    if "/" in text or "@" in text:
        raise OptionError(f"{option}: expected HOST:PORT instead of a URL, as in 127.0.0.1:8080")
    try:
        return Address.parse(text, remote=True)
    except ValueError as error:
        raise OptionError(f"{option}: {error}") from None
