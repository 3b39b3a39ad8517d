"""Parses and builds JAAS configurations, such as the setting ``sasl.jaas.config`` with a user's name and password.

    org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="…";

Words, quotes, escapes and comments follow Java's ``StreamTokenizer``, as Kafka configures it.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from kafkaproto.common.text_files import read_text_file
from kafkaproto.config.values import ConfigError
from kafkaproto.security.system_properties import read_predefined_properties, read_system_properties

SETTING = "sasl.jaas.config"

_CONTROL_FLAGS = ("required", "requisite", "sufficient", "optional")
"""One of these flags follows the module's name. With a single module they all mean the same."""

_TOKEN = re.compile(
    r"""
    (?> [\x00-\x20] | /\*.*?(?:\*/|\Z) | /[^\r\n]* )++  # whitespace and comments
    | (?P<quote> ["'] ) (?P<text> (?> \\. | (?!(?P=quote)) [^\\\r\n] )*+ ) (?P=quote)
    | (?P<word> [^\x00-\x20"'/;=\x81-\x9f]++ )
    | (?P<punctuation> . )
    """,
    re.VERBOSE | re.DOTALL,
)
_FILE_TOKEN = re.compile(_TOKEN.pattern.replace(";=", ";={}"), _TOKEN.flags)
"""The pattern for a JAAS file, in which braces also end a word."""
_LINE_BREAK = re.compile(r"\r\n?|\n")
_ESCAPE = re.compile(r"\\([0-3][0-7]{0,2}|[4-7][0-7]?|.)", re.DOTALL)
"""A backslash, followed by an octal character code of at most 377 or by any single character."""
_LETTER_ESCAPES = {"a": "\a", "b": "\b", "f": "\f", "n": "\n", "r": "\r", "t": "\t", "v": "\v"}
_PROPERTY_REFERENCE = re.compile(r"\$\{(?P<name>[^${}]+)\}")
_NEEDS_ESCAPE = re.compile(r'[\x00-\x1f"\\]')

_MODULE_PACKAGE = "org.apache.kafka.common.security"
_PASSWORD_MODULES: Mapping[str, str] = {
    "SCRAM-SHA-512": "scram.ScramLoginModule",
    "SCRAM-SHA-256": "scram.ScramLoginModule",
    "PLAIN": "plain.PlainLoginModule",
}
"""Kafka's login module for each mechanism that takes a password, the strongest mechanism first."""


class _Token(NamedTuple):
    """A word or quoted string in ``text``, or else one character in ``punctuation``.

    ``line`` counts from 1 in a file, and is 0 in the value of a setting.
    """

    text: str | None = None
    punctuation: str = ""
    line: int = 0


_END = _Token()
"""The token that marks the end of the input."""


@dataclass(frozen=True, slots=True)
class LoginModule:
    """A login module's Java class name and its options. The repr omits the option values, which may be secret."""

    module: str
    options: Mapping[str, str]

    def __repr__(self) -> str:
        return f"LoginModule(module={self.module!r}, options={sorted(self.options)})"


def parse_jaas(text: str) -> LoginModule:
    """Parse a ``sasl.jaas.config`` value, which has exactly one login module.

    If an option is repeated, its last value applies. Raises ``ConfigError``, which never quotes the text.
    """
    tokens = _tokenize(text)
    module_name = next(tokens, _END)
    flag = next(tokens, _END)
    module = _read_module(module_name, flag, tokens)
    if next(tokens, _END) != _END:
        raise _build_error("must have a single login module")
    return module


def parse_jaas_file(text: str) -> dict[str, list[LoginModule]]:
    """Parse a JAAS file, and return the login modules of each section, such as ``KafkaClient { … };``.

    Raises ``ConfigError``.
    """
    sections: dict[str, list[LoginModule]] = {}
    tokens = _tokenize(text, is_file=True)
    for name in tokens:
        if not name.text or next(tokens, _END).punctuation != "{":
            raise _build_error(
                "must consist of sections such as KafkaClient { … }; comments start with //, not #", name
            )
        sections[name.text] = _read_section(name, tokens)
    return sections


def jaas_from_environment(sections: Collection[str], mechanism: str) -> str:
    """Return the equivalent of ``sasl.jaas.config`` from the JAAS file that ``KAFKA_OPTS`` names.

    The result is empty if it names no file. The login module is taken from the first of ``sections`` that has any.
    Raises ``ConfigError``.
    """
    system_properties = read_system_properties()
    location = system_properties.get("java.security.auth.login.config", "")
    # The location may be a file URL, and may follow a second equals sign.
    path = re.sub(r"^=?(file:(//)?)?", "", location)
    if not path:
        return ""

    modules = _read_first_section(path, sections)
    login_module = _choose_module(modules, mechanism)
    system_properties = read_predefined_properties() | system_properties
    options = {name: _expand_properties(value, system_properties) for name, value in login_module.options.items()}
    return _format_module(login_module.module, options)


def build_sasl_properties(username: str, password: str, mechanisms: Collection[str]) -> dict[str, str]:
    """Return the settings of a client that authenticates with this password, using the strongest of these mechanisms.

    The result is empty if none of the mechanisms takes a password.
    """
    mechanism = next((candidate for candidate in _PASSWORD_MODULES if candidate in mechanisms), None)
    if mechanism is None:
        return {}
    class_name = f"{_MODULE_PACKAGE}.{_PASSWORD_MODULES[mechanism]}"
    options = f"username={_quote(username)} password={_quote(password)}"
    return {"sasl.mechanism": mechanism, SETTING: f"{class_name} required {options};"}


def build_server_jaas(mechanism: str, passwords: Mapping[str, str]) -> str:
    """Return the ``sasl.jaas.config`` of a listener whose users have these passwords.

    The users are listed only for PLAIN, since no other mechanism reads its users from this setting.
    """
    options = {}
    if mechanism == "PLAIN":
        options = {f"user_{user}": password for user, password in passwords.items()}
    return _format_module(f"{_MODULE_PACKAGE}.{_PASSWORD_MODULES[mechanism]}", options)


def name_class(class_name: str) -> str:
    """Return the name of a Java class for an error message. Any other text may be a misplaced secret."""
    is_qualified_name = re.fullmatch(r"([a-z][a-z0-9_]*\.)+[A-Z][\w$]*", class_name)
    return class_name if is_qualified_name else "that class"


def _read_first_section(path: str, section_names: Collection[str]) -> list[LoginModule]:
    """Read a JAAS file, and return the login modules of the first of these sections that has any."""
    try:
        modules_by_section = parse_jaas_file(read_text_file(path))
    except OSError as error:
        raise ConfigError("KAFKA_OPTS", f"JAAS file {path}: {error.strerror}") from None
    except ValueError as error:
        # The ``rule`` of a parse error is its message without the name of the setting, which does not apply to a file.
        reason = getattr(error, "rule", error)
        raise ConfigError("KAFKA_OPTS", f"JAAS file {path}: {reason}") from None

    for name in section_names:
        if modules_by_section.get(name):
            return modules_by_section[name]
    raise ConfigError("KAFKA_OPTS", f"JAAS file {path} has no section {' or '.join(section_names)}")


def _choose_module(modules: Sequence[LoginModule], mechanism: str) -> LoginModule:
    """Return the module that is named after the mechanism, such as ``ScramLoginModule``, or else the first module."""
    family, _, _ = mechanism.partition("-")
    suffix = "krb5loginmodule" if mechanism == "GSSAPI" else f"{family.lower()}loginmodule"
    for login_module in modules:
        if login_module.module.lower().endswith(suffix):
            return login_module
    return modules[0]


def _expand_properties(value: str, system_properties: Mapping[str, str]) -> str:
    """Replace each ``${name}`` with that system property. A reference to an undefined property stays as it is."""
    return _PROPERTY_REFERENCE.sub(lambda match: system_properties.get(match["name"], match.group()), value)


def _format_module(class_name: str, options: Mapping[str, str]) -> str:
    formatted_options = "".join(f" {_quote(name)}={_quote(value)}" for name, value in options.items())
    return f"{class_name} required{formatted_options};"


def _quote(text: str) -> str:
    """Enclose the text in double quotes, with octal escapes for control characters, quotes and backslashes."""
    escaped = _NEEDS_ESCAPE.sub(lambda match: f"\\{ord(match.group()):03o}", text)
    return f'"{escaped}"'


def _read_section(section_name: _Token, tokens: Iterator[_Token]) -> list[LoginModule]:
    """Read the login modules after the opening brace of a section, and the ``};`` that ends it."""
    modules = []
    token = next(tokens, _END)
    while token.punctuation != "}":
        flag = next(tokens, _END)
        starts_next_section = token.text is not None and flag.punctuation == "{"
        if token == _END or starts_next_section:
            raise _build_error("has a section that isn't closed with };", section_name)
        modules.append(_read_module(token, flag, tokens))
        token = next(tokens, _END)

    if next(tokens, _END).punctuation != ";":
        raise _build_error("must have a semicolon after each section", token)
    return modules


def _read_module(module_name: _Token, flag: _Token, tokens: Iterator[_Token]) -> LoginModule:
    """Read the options of a login module and the semicolon that ends it. The caller has read the first two tokens."""
    if not module_name.text:
        raise _build_error("must begin with the name of a login module", module_name)
    if not _is_control_flag(flag):
        *first_flags, last_flag = _CONTROL_FLAGS
        raise _build_error(f"must have {', '.join(first_flags)} or {last_flag} after the login module", module_name)

    options: dict[str, str] = {}
    previous = flag
    for name in tokens:
        if name.punctuation == ";":
            return LoginModule(module_name.text, options)

        equals = next(tokens, _END)
        value = next(tokens, _END)
        starts_next_module = name.text is not None and _is_control_flag(equals)
        if name.punctuation == "}" or starts_next_module:
            raise _build_error("must have a semicolon at the end of each login module", previous)
        if name.text is None or equals.punctuation != "=" or value.text is None:
            raise _build_error(
                f"must have NAME=VALUE as its option {len(options) + 1}, with quotes around special characters", name
            )

        options[name.text] = value.text
        previous = value
    raise _build_error("must end with a semicolon", previous)


def _is_control_flag(token: _Token) -> bool:
    return token.text is not None and token.text.lower() in _CONTROL_FLAGS


def _tokenize(text: str, *, is_file: bool = False) -> Iterator[_Token]:
    """Yield the tokens of a setting's value or of a JAAS file, without whitespace and comments."""
    pattern = _FILE_TOKEN if is_file else _TOKEN
    # A setting's value has no line numbers: it is one line, wherever its properties file breaks it.
    line = 1 if is_file else 0
    for match in pattern.finditer(text):
        if match["quote"]:
            yield _Token(text=_ESCAPE.sub(_unescape, match["text"]), line=line)
        elif match["word"]:
            yield _Token(text=match["word"], line=line)
        elif match["punctuation"] in ('"', "'"):
            raise _build_error("has a quote that isn't closed on its line", _Token(line=line))
        elif match["punctuation"]:
            yield _Token(punctuation=match["punctuation"], line=line)
        if is_file:
            line += len(_LINE_BREAK.findall(match[0]))


def _unescape(match: re.Match[str]) -> str:
    escaped = match[1]
    if escaped[0] in "01234567":
        return chr(int(escaped, base=8))
    return _LETTER_ESCAPES.get(escaped, escaped)


def _build_error(rule: str, token: _Token = _END) -> ConfigError:
    """Build the error for a violated ``rule``, with the token's line number if it has one."""
    if token.line:
        return ConfigError(SETTING, f"{rule} (line {token.line})")
    return ConfigError(SETTING, rule)
