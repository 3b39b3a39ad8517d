"""Finds the dynamic configs whose fate at a start depends on files that only the node has: TLS stores and jars."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import PurePosixPath
from typing import NamedTuple

from kafkaproto.config.builtin import only_at_listeners
from kafkaproto.config.node_listeners import build_config_prefix, split_list
from kafkaproto.config.providers import remove_placeholders
from kafkaproto.schema.config_facts import listener_suffix
from kafkaupgrade.checks.builtin_plugins import PLUGINS
from kafkaupgrade.checks.reconfiguration import Reconfiguration
from kafkaupgrade.facts.cluster import Properties
from kafkaupgrade.facts.peer_connections import Channel, read_connection
from kafkaupgrade.facts.unknown import Unknown

REPORTERS = "metric.reporters"
_STORE_CONTENTS = (".location", ".key", ".certificate.chain", ".certificates")
_COPY_STORES = (
    "before the next start, put the present stores into the file, with their types and passwords, "
    "and pass it with --server-properties"
)
_STORE_EFFECTS = {
    Channel.INTER_BROKER: (
        "A start drops the broker's own dynamic configs unless the old and new stores trust each other, "
        "and fails if the file's certificate has expired."
    ),
    Channel.CONTROLLER: "A starting node joins the quorum with the file's stores, which may no longer be trusted.",
}


class Doubt(NamedTuple):
    """A reason why a start may go wrong. ``text`` follows the name of the node."""

    configs: tuple[str, ...]
    text: str
    advice: str
    is_choice: bool = False


def depends_on_local_files(name: str) -> bool:
    """Return whether a dynamic config names a listener's TLS store, or classes to load."""
    return name == REPORTERS or only_at_listeners(listener_suffix(name))


def find_store_doubts(start: Reconfiguration, own: Mapping[str, str]) -> Iterator[Doubt]:
    """Yield the doubts about a node's dynamic TLS stores. It builds each listener from its file first."""
    stores = {name: text for name, text in sorted(own.items()) if only_at_listeners(listener_suffix(name))}
    if not stores:
        return
    file = start.old
    changed_names = [name for name, text in stores.items() if not _is_same(_read_store_config(file, name), text)]
    replaced_names = [name for name in changed_names if name.endswith(_STORE_CONTENTS)]

    for channel in Channel if start.is_broker else [Channel.CONTROLLER]:
        prefix = _find_tls_prefix(file, channel)
        if prefix is not None and (names := [name for name in replaced_names if name.startswith(prefix)]):
            yield _build_store_doubt(file, stores, names, _STORE_EFFECTS[channel])

    # A running node hides each password, and an unchanged one is usually set along with the location.
    known_names = [name for name in changed_names if isinstance(_read_store_config(file, name), str)]
    # Only the node can resolve a placeholder.
    known_names = [name for name in known_names if not _has_placeholder(stores[name])]
    replaced_stores = set(map(_identify_store, replaced_names))
    names = [
        name for name in known_names if name.endswith(".password") and _identify_store(name) not in replaced_stores
    ]
    if names:
        yield _build_store_doubt(file, stores, names, "The store is the same, so a start may be unable to open it.")


def _has_placeholder(text: str) -> bool:
    return remove_placeholders(text) != text


def _read_store_config(file: Properties, name: str) -> str | Unknown | None:
    return file.get(name, file.get(listener_suffix(name)))


def _is_same(file_text: str | Unknown | None, dynamic_text: str) -> bool:
    """Compare two paths, or two values without the whitespace in which two copies of a PEM text may differ."""
    if not isinstance(file_text, str):
        return False
    if file_text.startswith("/") and PurePosixPath(file_text.strip()) == PurePosixPath(dynamic_text.strip()):
        return True
    return "".join(file_text.split()) == "".join(dynamic_text.split())


def _identify_store(name: str) -> tuple[str, bool]:
    """Return the prefix of the config's listener, and whether it belongs to the truststore."""
    suffix = listener_suffix(name)
    return name.removesuffix(suffix), suffix.startswith("ssl.trust")


def _find_tls_prefix(file: Properties, channel: Channel) -> str | None:
    """Return the prefix of the channel's listener, or ``None`` without TLS. An unknown listener may be any."""
    connection = read_connection(file, channel)
    if isinstance(connection, Unknown):
        return ""
    return build_config_prefix(connection.listener) if connection.protocol.endswith("SSL") else None


def _build_store_doubt(file: Properties, stores: Mapping[str, str], names: list[str], effect: str) -> Doubt:
    """Name the configs without their values, which may be secret, and which differ between nodes."""
    is_hidden = any(
        isinstance(_read_store_config(file, name), Unknown) or _has_placeholder(stores[name]) for name in names
    )
    verb = "may differ" if is_hidden else "differs"
    text = f"the file {verb} from the dynamic {' and '.join(names)}. {effect}"
    return Doubt(tuple(names), text, _COPY_STORES, is_choice=True)


def find_reporter_doubts(start: Reconfiguration) -> Iterator[Doubt]:
    """Yield a doubt if a new installation must have reporters of others that only a dynamic config names."""
    in_file, in_effect = (values.get(REPORTERS, "") for values in (start.old, start.new))
    if isinstance(in_effect, Unknown):
        return
    known_names = {*PLUGINS, *([] if isinstance(in_file, Unknown) else split_list(in_file))}
    if names := [name for name in split_list(in_effect) if name not in known_names]:
        text = (
            f"only the dynamic {REPORTERS} names {', '.join(names)}. "
            "If the new installation lacks that, a start can drop all its dynamic configs."
        )
        advice = "install it with the new binaries, and name it in the file too, so that no node starts without it"
        yield Doubt((REPORTERS,), text, advice)
