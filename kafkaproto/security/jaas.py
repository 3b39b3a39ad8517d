"""Reads ``sasl.jaas.config``, the setting that has a user's name and password:

    org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="…";

Words, quotes, escapes and comments are those of Java's ``StreamTokenizer``, as Kafka sets it up.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import NamedTuple

from kafkaproto.config.values import ConfigError
from kafkaproto.security.system_properties import read_system_properties
from kafkaproto.text_files import read_text_file

SETTING = "sasl.jaas.config"

_FLAGS = ("required", "requisite", "sufficient", "optional")
"""One of these follows the module. With a single module they all mean the same."""

_TOKEN = re.compile(
    r"""
    (?: [\x00-\x20] | /\*.*?(?:\*/|\Z) | /[^\r\n]* )++
    | (?P<quote> ["'] ) (?P<text> (?: \\. | (?!(?P=quote)) [^\\\r\n] )*+ ) (?P=quote)
    | (?P<word> [^\x00-\x20"'/;=\x81-\x9f]++ )
    | (?P<sign> . )
    """,
    re.VERBOSE | re.DOTALL,
)
_FILE_TOKEN = re.compile(_TOKEN.pattern.replace(";=", ";={}"), _TOKEN.flags)
"""In a JAAS file, braces end a word too."""
_ESCAPE = re.compile(r"\\([0-3][0-7]{0,2}|[4-7][0-7]?|.)", re.DOTALL)
_LETTERS = {"a": "\a", "b": "\b", "f": "\f", "n": "\n", "r": "\r", "t": "\t", "v": "\v"}

_MODULES: Mapping[str, str] = {
    "SCRAM-SHA-512": "scram.ScramLoginModule",
    "SCRAM-SHA-256": "scram.ScramLoginModule",
    "PLAIN": "plain.PlainLoginModule",
}
"""Java's classes for the mechanisms that take a password, the best one first."""


@dataclass(frozen=True, slots=True)
class LoginModule:
    """A login module, by its class name in Java, and its options. The repr has only the names of these."""

    module: str
    options: Mapping[str, str]

    def __repr__(self) -> str:
        return f"Login(module={self.module!r}, options={sorted(self.options)})"


def parse_jaas(text: str) -> LoginModule:
    """The login module in a ``sasl.jaas.config`` value.

    The last of duplicate options wins. Raises ``ConfigError``, which never quotes the text.
    """
    tokens = _tokens(text)
    name, flag = next(tokens, _END), next(tokens, _END)
    module = _read_module(name, flag, tokens)
    if next(tokens, _END) != _END:
        raise _error("must have a single login module")
    return module


def parse_jaas_file(text: str) -> dict[str, list[LoginModule]]:
    """The login modules of each section, as in ``KafkaClient { … };``. Raises ``ConfigError``."""
    sections: dict[str, list[LoginModule]] = {}
    tokens = _tokens(text, _FILE_TOKEN)
    for name in tokens:
        if not name.text or next(tokens, _END).sign != "{":
            raise _error("must consist of sections such as KafkaClient { … }; comments start with //, not #", name)
        sections[name.text] = _read_section(name, tokens)
    return sections


def jaas_from_environment(sections: Collection[str], mechanism: str) -> str:
    """The equivalent of ``sasl.jaas.config`` from the JAAS file that ``KAFKA_OPTS`` names; empty if it names none.

    Uses the mechanism's module in the first of ``sections`` that exists. Raises ``ConfigError``.
    """
    system = read_system_properties()
    path = re.sub(r"^=?(file:(//)?)?", "", system.get("java.security.auth.login.config", ""))
    if not path:
        return ""
    try:
        found = parse_jaas_file(read_text_file(path))
    except OSError as error:
        raise ConfigError("KAFKA_OPTS", f"JAAS file {path}: {error.strerror}") from None
    except ValueError as error:
        raise ConfigError("KAFKA_OPTS", f"JAAS file {path}: {getattr(error, 'rule', error)}") from None
    modules = next((found[name] for name in sections if found.get(name)), None)
    if modules is None:
        raise ConfigError("KAFKA_OPTS", f"JAAS file {path} has no section {' or '.join(sections)}")
    suffix = f"{mechanism.partition('-')[0].lower()}loginmodule"
    chosen = next((module for module in modules if module.module.lower().endswith(suffix)), modules[0])

    def expand(value: str) -> str:
        return re.sub(r"\$\{([^${}]+)\}", lambda match: system.get(match[1], match[0]), value)

    options = "".join(f" {_quoted(name)}={_quoted(expand(value))}" for name, value in chosen.options.items())
    return f"{chosen.module} required{options};"


def _read_section(name: _Token, tokens: Iterator[_Token]) -> list[LoginModule]:
    """The login modules after the opening brace of a section."""
    modules = []
    while (token := next(tokens, _END)).sign != "}":
        flag = next(tokens, _END)
        starts_next_section = token.text is not None and flag.sign == "{"
        if token == _END or starts_next_section:
            raise _error("has a section that isn't closed with };", name)
        modules.append(_read_module(token, flag, tokens))
    if next(tokens, _END).sign != ";":
        raise _error("must have a semicolon after each section", token)
    return modules


def _read_module(module: _Token, flag: _Token, tokens: Iterator[_Token]) -> LoginModule:
    if not module.text:
        raise _error("must begin with the name of a login module", module)
    if flag.text is None or flag.text.lower() not in _FLAGS:
        raise _error(f"must have {', '.join(_FLAGS[:-1])} or {_FLAGS[-1]} after the login module", module)
    options: dict[str, str] = {}
    previous = flag
    for name in tokens:
        if name.sign == ";":
            return LoginModule(module.text, options)
        equals, value = next(tokens, _END), next(tokens, _END)
        starts_module = name.text is not None and (equals.text or "").lower() in _FLAGS
        if name.sign == "}" or starts_module:
            raise _error("must have a semicolon at the end of each login module", previous)
        if name.text is None or equals.sign != "=" or value.text is None:
            raise _error(
                f"must have NAME=VALUE as its option {len(options) + 1}, with quotes around special characters", name
            )
        options[name.text] = value.text
        previous = value
    raise _error("must end with a semicolon", previous)


def build_sasl_properties(username: str, password: str, mechanisms: Collection[str]) -> dict[str, str]:
    """The settings of a client that authenticates with this password, using the strongest of these mechanisms.

    Empty if no mechanism takes a password.
    """
    mechanism = next((module for module in _MODULES if module in mechanisms), None)
    if mechanism is None:
        return {}
    module = f"org.apache.kafka.common.security.{_MODULES[mechanism]}"
    options = f"username={_quoted(username)} password={_quoted(password)}"
    return {"sasl.mechanism": mechanism, SETTING: f"{module} required {options};"}


def build_server_jaas(mechanism: str, passwords: Mapping[str, str]) -> str:
    """The ``sasl.jaas.config`` of a listener with these users. Only PLAIN reads its users from there."""
    users = "".join(f" {_quoted(f'user_{user}')}={_quoted(password)}" for user, password in passwords.items())
    return f"org.apache.kafka.common.security.{_MODULES[mechanism]} required{users if mechanism == 'PLAIN' else ''};"


def _quoted(text: str) -> str:
    return '"' + re.sub(r'[\x00-\x1f"\\]', lambda found: f"\\{ord(found[0]):03o}", text) + '"'


class _Token(NamedTuple):
    """A word or quoted string, or else a punctuation character. Only the tokens of a file have a ``line``."""

    text: str | None = None
    sign: str = ""
    line: int = 0


_END = _Token()
_LINE_BREAK = re.compile(r"\r\n?|\n")


def _tokens(text: str, pattern: re.Pattern[str] = _TOKEN) -> Iterator[_Token]:
    # A property's value is one line, wherever its file breaks it.
    is_file = pattern is _FILE_TOKEN
    line = int(is_file)
    for found in pattern.finditer(text):
        if found["quote"]:
            yield _Token(_ESCAPE.sub(_unescaped, found["text"]), line=line)
        elif found["word"]:
            yield _Token(found["word"], line=line)
        elif found["sign"] in ('"', "'"):
            raise _error("has a quote that isn't closed on its line", _Token(line=line))
        elif found["sign"]:
            yield _Token(sign=found["sign"], line=line)
        if is_file:
            line += len(_LINE_BREAK.findall(found[0]))


def _unescaped(found: re.Match[str]) -> str:
    escaped = found[1]
    return chr(int(escaped, 8)) if escaped[0] in "01234567" else _LETTERS.get(escaped, escaped)


def _error(rule: str, token: _Token = _END) -> ConfigError:
    return ConfigError(SETTING, f"{rule} (line {token.line})" if token.line else rule)
