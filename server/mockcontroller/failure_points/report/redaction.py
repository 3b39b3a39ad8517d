"""Keeps passwords out of every-fault reports, which people attach to tickets and CI servers publish."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import pairwise
from typing import TYPE_CHECKING, Any

from kafkaproto.config.providers import ResolvedProperties
from kafkaproto.schema.config_facts import config_facts
from kafkaproto.secrets import HIDDEN
from mockcontroller.node.real_brokers.properties import parse_property_option
from mockcontroller.options.node_settings import read

if TYPE_CHECKING:
    from mockcontroller.failure_points.cases.risks import NamedInput, Risk
    from mockcontroller.failure_points.report.results import Report, Result

# The last word of a secret's name, such as password, passwd or passphrase. "pass" must not be the end of a longer word.
_NAME = r"(?:pass(?:w(?:or)?d|phrase)|(?<![a-z])pass|secret|token|keystore\.key)"
# Double-quoted, single-quoted or bare. Exactly one of the three groups matches.
_VALUE = r"""(?:"((?:\\.|[^"\\])+)"|'([^']+)'|([^\s"',;\]]+))"""
# `password=`, or `user_alice=` in a JAAS config
_PROPERTY_PREFIX = rf"(?:{_NAME}|\buser_[^\s=]{{1,99}})\s*=\s*"
# `--password ` inside a shell command
_FLAG_PREFIX = rf"(?<!\S)-[\w.-]*{_NAME}\s+"
_ASSIGNMENT = re.compile(rf"(?:{_PROPERTY_PREFIX}|{_FLAG_PREFIX}){_VALUE}", re.IGNORECASE)
_SECRET_NAME = re.compile(rf"[\w.-]*{_NAME}", re.IGNORECASE)
# The password in `scheme://user:password@host`
_URL_PASSWORD = re.compile(r"://[^\s/:@]*:([^\s/@]+)@")
# A parameter of a query or a form, or a field of JSON or XML. The report may have cut its value.
_REQUEST_FIELD = re.compile(
    rf"""
    ( (?: {_NAME} | (?:api|access)[_-]?key ) [\w%\]-]{{0,20}} (?: = | > | \\*+":\ ? ) (?: \\*+" )? )
    (?: (?<=") (?: \\++. | [^"\\\n] )* | [^\s&'"<]+ )
    """,
    re.IGNORECASE | re.VERBOSE,
)
_NEVER_MATCHES = "(?!)"
_MIN_DISTINCTIVE_LENGTH = 8
"""The length from which a password is hidden wherever it occurs.

A shorter password is hidden only where it is a whole word, because it may also occur inside ordinary words.
"""


class Redactor:
    """Hides passwords in the texts of a report.

    The passwords are taken from the mock's options and settings, and from the arguments of ``command`` whose names
    indicate a secret, such as ``--password``.

    ``has_requests`` means that the report may quote HTTP requests. The secrets in these requests are not known in
    advance, so the value of each field with a name such as ``token`` is hidden.
    """

    def __init__(self, options: Mapping[str, Any], command: Sequence[str] = (), *, has_requests: bool = False) -> None:
        self._has_requests = has_requests
        secrets = {*_find_secrets_in_options(options), *_find_secrets_in_arguments(command)}
        # An error message indents and shortens the output that it quotes. So each line of a secret with several lines,
        # such as a private key, must match by itself.
        secrets |= {line.strip() for secret in secrets for line in secret.splitlines()}
        secrets.discard("")
        # Longest first, since one secret may begin with another.
        patterns = [_build_pattern(secret) for secret in sorted(secrets, key=len, reverse=True)]
        self._pattern = re.compile("|".join(patterns) or _NEVER_MATCHES)

    def text(self, text: str) -> str:
        """Return the text without passwords."""
        text = self._pattern.sub(HIDDEN, text)
        return _REQUEST_FIELD.sub(lambda match: match[1] + HIDDEN, text) if self._has_requests else text

    def report(self, report: Report) -> Report:
        """Return the report without passwords in the client's output, in its warnings, or in the error of the run."""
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
        return result._replace(output=self.text(result.output), difference=[*map(self.text, result.difference)])


def _build_pattern(secret: str) -> str:
    if len(secret) >= _MIN_DISTINCTIVE_LENGTH:
        return re.escape(secret)
    return rf"(?<!\w){re.escape(secret)}(?!\w)"


def _find_secrets_in_options(options: Mapping[str, Any]) -> Iterator[str]:
    users = options.get("sasl_user", ())
    if isinstance(users, str):
        users = [users]
    for user in users:
        _, _, password = user.partition("=")
        yield password
    if "real_broker_property" in options:
        yield from _find_secrets_in_broker_properties(options["real_broker_property"])
    settings = ResolvedProperties(read(options.get("config"), options.get("override", ())))
    for name in settings:
        if _SECRET_NAME.fullmatch(name) or name.endswith("jaas.config"):
            with suppress(ValueError):  # unresolvable, and so unused
                yield from _find_secrets_in_arguments([f"{name}={settings[name].strip()}"])


def _find_secrets_in_broker_properties(entries: str | Iterable[str]) -> Iterator[str]:
    broker_properties = parse_property_option(entries)
    for properties in (broker_properties.shared, *broker_properties.by_broker.values()):
        for name, value in properties.items():
            if name in config_facts("broker"):
                is_secret = config_facts("broker")[name]["sensitive"]
            else:
                # Only its name tells whether a plugin's property is a secret.
                is_secret = re.search(rf"{_NAME}$|secret", name, re.IGNORECASE) is not None
            if is_secret:
                yield value
            yield from _find_secrets_in_arguments([value])


def _find_secrets_in_arguments(arguments: Iterable[str]) -> Iterator[str]:
    for previous, argument in pairwise(["", *arguments]):
        name, _, value = argument.partition("=")
        if previous.startswith("-") and _SECRET_NAME.fullmatch(previous):
            yield argument
        elif _SECRET_NAME.fullmatch(name):
            yield value
        yield from ("".join(groups) for groups in _ASSIGNMENT.findall(argument))
        yield from _URL_PASSWORD.findall(argument)
