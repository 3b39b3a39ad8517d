"""Finds the options of a request that would make the mock, or a real broker, open a file or load a class.

Every account on the machine can reach a loopback port, and the mock would act with its owner's permissions.
No message here contains a value, since that may be a secret.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator, Mapping

from kafkaproto.config.constraints import BUILTIN, selects_builtin
from kafkaproto.config.providers import remove_placeholders
from kafkaproto.config.release_history import load_facts
from kafkaproto.protocol.releases import RELEASES
from kafkaproto.schema.config_facts import listener_suffix
from mockcontroller.node.real_brokers.properties import BROKER_ID_PREFIX
from mockcontroller.options.scenario import list_scenarios
from mockcontroller.options.table import OPTIONS, PATH, PROPERTIES

_BUILT_IN_NAMES: Mapping[str, Callable[[], Collection[str]]] = {
    "scenario": list_scenarios,
    "config_constraints": lambda: [BUILTIN] if selects_builtin(BUILTIN) else [],
}
"""The options of type `PATH` that also take the name of something built in, each with a function that lists those."""

_TEXT_TYPES = frozenset({"STRING", "LIST", "PASSWORD", "CLASS"})
_FILE_WORDS = frozenset({"class", "cmd", "dir", "dirs", "file", "jaas", "location", "providers", "reporters", "url"})
"""Kafka gives most paths and classes the type of any other text, so only these parts of a name identify them."""
_NUMBER_OR_BOOLEAN = re.compile(r"-?[0-9]+(\.[0-9]+)?|true|false", re.IGNORECASE)


def describe_file_options(body: Mapping[str, object]) -> Iterator[str]:
    """Yield a phrase for each option or property of a request's body that may name a file, a class or a JAAS config.

    The route itself rejects an unknown option, and a value of an invalid type.
    """
    for name, value in body.items():
        option_type = OPTIONS[name].type if name in OPTIONS else None
        if option_type is PATH and isinstance(value, str):
            built_in_names = _BUILT_IN_NAMES[name]() if name in _BUILT_IN_NAMES else []
            if not built_in_names:
                yield f"{name}: this option names a file or a directory"
            elif value not in built_in_names:
                yield f"{name}: any value other than {', '.join(built_in_names)} names a file"
        elif option_type is PROPERTIES:
            yield from _describe_properties(name, _split_entries(value))
        elif name == "properties" and isinstance(value, dict):
            yield from _describe_properties(name, [(key, str(text)) for key, text in value.items() if text is not None])


def _split_entries(entries: object) -> list[tuple[str, str]]:
    """Return the name and the value of each ``[ID:]NAME=VALUE``."""
    # An option takes any iterable, so the keys of a JSON object are entries too.
    texts = entries if isinstance(entries, list | dict) else [entries]
    parts = [text.partition("=") for text in texts if isinstance(text, str)]
    return [(BROKER_ID_PREFIX.sub("", key.strip()), value) for key, _, value in parts]


def _describe_properties(option: str, properties: list[tuple[str, str]]) -> Iterator[str]:
    for name, value in properties:
        if reason := _explain_property(name, value.strip()):
            yield f"{option}: {name} {reason}"


def _explain_property(name: str, value: str) -> str | None:
    """Return why the property may name a file, a class or a JAAS config, or ``None`` if it names none."""
    if not value:
        return None
    if remove_placeholders(value) != value:
        return "has a placeholder, for which a config provider may read a file"

    config = listener_suffix(name) or name
    definitions = (load_facts("broker", release) for release in RELEASES)
    types = {facts[config]["type"] for facts in definitions if config in facts}
    if not types:
        return (
            None
            if _NUMBER_OR_BOOLEAN.fullmatch(value)
            else "is not in Kafka's config definitions, and may name a file or a class"
        )

    has_file_word = not _FILE_WORDS.isdisjoint(config.split("."))
    # A built-in assignor has a short name, such as range.
    names_assignor_class = config.endswith(".assignors") and "." in value
    if types & _TEXT_TYPES and (has_file_word or names_assignor_class):
        return "names a file, a class or a JAAS config"
    return None
