"""Keeps secrets out of every-fault reports, which people attach to tickets and CI servers publish."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from everyfault.process.secret_search import (
    SECRET_NAME,
    expand_scripts,
    find_named_secrets,
    find_possible_secrets,
    parse_secret,
)
from everyfault.process.secrets import Secret, Secrets
from kafkaproto.config.providers import ResolvedProperties
from kafkaproto.schema.config_facts import config_facts
from mockcontroller.node.real_brokers.properties import parse_property_option
from mockcontroller.options.node_settings import read

if TYPE_CHECKING:
    from everyfault.cases.risks import NamedInput, Risk
    from everyfault.report.results import Report, Result

_RECORDS_FIELD = "records"
_OMITTED = "[left out]"


class Redactor:
    """Hides the secrets of the mock's ``options``, of the arguments in ``command``, and of the environment.

    Both the named and the possible secrets are hidden in quoted output. In the report's own sentences only the named
    secrets are hidden, since those sentences must still name a topic such as ``orders2024``. The names of cases stay as
    they are, so that a case can be repeated.
    """

    def __init__(self, options: Mapping[str, Any], command: Sequence[str] = ()) -> None:
        words = expand_scripts(command)
        variables = [f"{name}={value}" for name, value in os.environ.items()]
        named = [*_find_secrets_in_options(options), *find_named_secrets(words), *find_named_secrets(variables)]
        self._named = Secrets(named)
        self.output_secrets = Secrets([*named, *find_possible_secrets(words, os.environ)])
        """The secrets of quoted output. They must be active during the trial, which is when output is shortened."""

    def text(self, text: str) -> str:
        """Return the text without named secrets."""
        return self._named.hide(text)

    def report(self, report: Report) -> Report:
        """Return the report without named secrets in its findings, its requests, its warnings and its error.

        The requests also lose the bytes of their records.
        """
        return report._replace(
            results=[*map(self._redact_result, report.results)],
            advisories=[*map(self._redact_result, report.advisories)],
            warnings=[*map(self.text, report.warnings)],
            risks=[*map(self._redact_risk, report.risks)],
            error=None if report.error is None else self.text(report.error),
        )

    def _redact_input(self, record: NamedInput) -> NamedInput:
        return record._replace(key=record.key and self.text(record.key))

    def _redact_risk(self, risk: Risk) -> Risk:
        return risk._replace(message=self.text(risk.message), inputs=[*map(self._redact_input, risk.inputs)])

    def _redact_result(self, result: Result) -> Result:
        if result.delivery is not None:
            inputs = [*map(self._redact_input, result.delivery.lost_inputs)]
            result = result._replace(delivery=result.delivery._replace(lost_inputs=inputs))
        return result._replace(
            output=self.text(result.output),
            printed_lines=[*map(self.text, result.printed_lines)],
            difference=[*map(self.text, result.difference)],
            requests=[{**request, "body": self._redact_json(request["body"])} for request in result.requests],
        )

    def _redact_json(self, value: Any) -> Any:
        if isinstance(value, dict):
            # A secret in a record could not be found in base64, let alone in a compressed batch.
            return {
                key: _OMITTED if key == _RECORDS_FIELD and element else self._redact_json(element)
                for key, element in value.items()
            }
        if isinstance(value, list):
            return [*map(self._redact_json, value)]
        return self.text(value) if isinstance(value, str) else value


def _find_secrets_in_options(options: Mapping[str, Any]) -> Iterator[Secret]:
    users = options.get("sasl_user", ())
    if isinstance(users, str):
        users = [users]
    for user in users:
        _, _, password = user.partition("=")
        yield from parse_secret(password)
        yield from parse_secret(user)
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
                yield from parse_secret(value)
            yield from find_named_secrets([value])
