"""Keeps secrets out of every-fault reports, which people attach to tickets and CI servers publish."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cache
from typing import TYPE_CHECKING, Any

from kafkaproto.config.providers import ResolvedProperties
from kafkaproto.schema.config_facts import config_facts
from mockcontroller.failure_points.process.secret_search import (
    SECRET_NAME,
    classify_secret,
    find_named_secrets,
    find_opaque_values,
)
from mockcontroller.failure_points.process.secrets import Secret, Secrets
from mockcontroller.node.real_brokers.properties import parse_property_option
from mockcontroller.options.node_settings import read

if TYPE_CHECKING:
    from mockcontroller.failure_points.report.results import Report


class Redactor:
    """Hides the secrets of the mock's ``options``, of the arguments in ``command``, and of the environment.

    Named secrets are hidden in every text of a report. Opaque arguments are hidden only in quoted output, since the
    report's own sentences must still name a topic such as ``orders2024``. ``has_requests`` is as in `Secrets`.
    """

    def __init__(self, options: Mapping[str, Any], command: Sequence[str] = (), *, has_requests: bool = False) -> None:
        variables = [f"{name}={value}" for name, value in os.environ.items()]
        named = [*_find_secrets_in_options(options), *find_named_secrets(command), *find_named_secrets(variables)]
        self._named = Secrets(named, has_requests=has_requests)
        self.output_secrets = Secrets([*named, *find_opaque_values(command, os.environ)], has_requests=has_requests)
        """The secrets of quoted output. They must be active during the trial, which is when output is shortened."""

    def text(self, text: str) -> str:
        """Return the text without named secrets."""
        return self._named.hide(text)

    def report(self, report: Report) -> Report:
        """Return the report without named secrets."""
        redacted: Report = _map_texts(report, cache(self.text))
        return redacted


def _map_texts(value: Any, convert: Callable[[str], str]) -> Any:
    """Return a copy of nested tuples, lists and dictionaries, in which each string is converted."""
    if type(value) is str:
        return convert(value)
    if isinstance(value, dict):
        return {key: _map_texts(element, convert) for key, element in value.items()}
    if isinstance(value, list | tuple):
        build = getattr(value, "_make", type(value))
        return build(_map_texts(element, convert) for element in value)
    return value


def _find_secrets_in_options(options: Mapping[str, Any]) -> Iterator[Secret]:
    users = options.get("sasl_user", ())
    if isinstance(users, str):
        users = [users]
    for user in users:
        _, _, password = user.partition("=")
        yield from classify_secret(password)
    if "real_broker_property" in options:
        yield from _find_secrets_in_broker_properties(options["real_broker_property"])
    settings = ResolvedProperties(read(options.get("config"), options.get("override", ())))
    for name in settings:
        if SECRET_NAME.fullmatch(name) or name.endswith("jaas.config"):
            with suppress(ValueError):  # unresolvable, and so unused
                yield from find_named_secrets([f"{name}={settings[name].strip()}"])


def _find_secrets_in_broker_properties(entries: str | Iterable[str]) -> Iterator[Secret]:
    broker_properties = parse_property_option(entries)
    for properties in (broker_properties.shared, *broker_properties.by_broker.values()):
        for name, value in properties.items():
            if name in config_facts("broker"):
                is_secret = config_facts("broker")[name]["sensitive"]
            else:
                # Only its name tells whether a plugin's property is a secret.
                is_secret = bool(SECRET_NAME.fullmatch(name) or re.search("secret", name, re.IGNORECASE))
            if is_secret:
                yield from classify_secret(value)
            yield from find_named_secrets([value])
