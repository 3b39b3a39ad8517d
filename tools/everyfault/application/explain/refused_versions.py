"""Names the API versions that an application sends and that the brokers' release does not accept.

A broker closes the connection at such a request, without a response. So the client can log only a lost connection, and
the other observations of the run suggest a wrong cause, such as a wrong topic.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

from everyfault.application.explain.progress import describe_progress
from everyfault.cases.errors import BaselineFailedError
from everyfault.process.client_result import format_failure
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import RELEASES, release_facts

if TYPE_CHECKING:
    from everyfault.application.model.ledger import Ledger


def find_refused_versions(ledger: Ledger) -> dict[int, int]:
    """Return, by API key, the version of each API whose last request in the run the brokers have refused.

    Only the last request counts, since a client may try several versions until it finds an accepted one. ApiVersions is
    left out, since a broker responds to each version of it.
    """
    last_versions = {request.api_key: request.api_version for request in ledger.requests}
    return {
        key: version
        for key, version in last_versions.items()
        if key != ApiKey.API_VERSIONS and version not in _list_versions(ledger.broker_release, key)
    }


def check_versions(ledger: Ledger) -> None:
    """Raise `BaselineFailedError` if the brokers have refused a version in a run that has failed or has no output.

    The error has no hints on other causes, since those cannot be told from the effects of the refusal.
    """
    if refused := find_refused_versions(ledger):
        cause = f"without any fault it sends {_describe(refused, ledger.broker_release)}"
        advice = _advise(refused, ledger.broker_release)
        raise BaselineFailedError(format_failure(cause, ledger.result, advice, describe_progress(ledger)))


def warn_of_refused_versions(ledger: Ledger) -> Iterator[str]:
    """Yield a warning if the brokers have refused a version in a run that has succeeded nevertheless."""
    if refused := find_refused_versions(ledger):
        problem = f"the application sends {_describe(refused, ledger.broker_release)}"
        yield "; ".join([problem, *_advise(refused, ledger.broker_release)])


def _list_versions(release: str, api_key: int) -> range:
    """Return the versions of an API that a release can accept, including those that a broker property enables."""
    api = release_facts(release).apis.get(api_key)
    return range(0) if api is None else range(api.min, api.max_unstable + 1)


def _describe(refused: Mapping[int, int], release: str) -> str:
    names = []
    for key, version in refused.items():
        accepted = _list_versions(release, key)
        limits = f"v{accepted[0]} to v{accepted[-1]}" if accepted else "none"
        names.append(f"{release_facts(RELEASES[-1]).apis[key].name} v{version} (accepted: {limits})")
    return f"requests that brokers of Kafka {release} refuse: {', '.join(names)}"


def _advise(refused: Mapping[int, int], release: str) -> Iterator[str]:
    if any(version < _list_versions(release, key).start for key, version in refused.items()):
        # Some clients send an old version of an API whatever their configuration says.
        yield "raise the protocol version in the client's configuration, or upgrade the client"
    else:
        yield f"lower the protocol version in the client's configuration to that of Kafka {release}"
    for other in reversed(RELEASES):
        if all(version in _list_versions(other, key) for key, version in refused.items()):
            yield f"to test on brokers that accept these requests, use --release {other}"
            return
