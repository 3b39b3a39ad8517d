"""Maps a certificate's subject to a principal, by ``ssl.principal.mapping.rules``.

The subject is formatted as Java formats it, since ACLs and rules expect that form.
"""

from __future__ import annotations

import re
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from kafkaproto.common.constants import PRINCIPAL_MAPPING_RULES
from kafkaproto.config.values import ConfigError

if TYPE_CHECKING:
    from cryptography.x509 import Name, NameAttribute

SETTING = PRINCIPAL_MAPPING_RULES

_SHORT_NAMES = {
    "2.5.4.3": "CN",
    "2.5.4.6": "C",
    "2.5.4.7": "L",
    "2.5.4.8": "ST",
    "2.5.4.9": "STREET",
    "2.5.4.10": "O",
    "2.5.4.11": "OU",
    "0.9.2342.19200300.100.1.1": "UID",
    "0.9.2342.19200300.100.1.25": "DC",
}
"""The attribute names that Java knows, by object id. It writes the values of all other attributes in hex."""

_NEEDS_ESCAPING = re.compile(r'[,=+<>#;"\\]|^[ \r]+|[ \r]+\Z')
"""The special characters of an attribute value, and its leading and trailing whitespace."""

_RULE = re.compile(
    r"""
    \s*+
    (?: DEFAULT | RULE: (?P<pattern> (?> \\. | [^\\/] )*+ ) / (?P<name> (?> \\. | [^\\/] )*+ ) / (?P<case> [LU]? ) )?
    \s*+ (?: , | \Z )
    """,
    re.VERBOSE | re.DOTALL,
)
"""One entry of the setting: ``DEFAULT``, ``RULE:pattern/name/case``, or nothing."""

_REFERENCE = re.compile(r"\\(?P<escaped>.)|\$(?P<digits>[0-9]+)", re.DOTALL)
"""An escaped character or a group reference such as ``$1``, in the replacement of a rule."""

_DER_SHORT_HEADER_BYTES = 2
_DER_LONG_FORM = 0x80
"""A DER length byte from this value on gives the number of length bytes that follow, and not the length itself."""

_DER_NAME_DEPTH = 3
"""The containers around an attribute in a DER name: the name, its relative name, and the pair of type and value."""


class NoRuleError(Exception):
    """No rule matches the subject, so it has no principal."""


class PrincipalRules:
    """The rules of ``ssl.principal.mapping.rules``. The first rule whose pattern matches the whole subject applies."""

    def __init__(self, text: str = "DEFAULT") -> None:
        """Parse the value of the setting. Raises ``ConfigError`` if it is invalid."""
        self._rules: list[_Rule] = []
        position = 0
        while position < len(text):
            match = _RULE.match(text, position)
            if match is None:
                raise ConfigError(
                    SETTING, "expected DEFAULT, or rules like RULE:^CN=(.*?),.*$/$1/L, with commas between"
                )

            is_empty_entry = not match.group().strip(" ,\t\n")
            if match["pattern"] is not None:
                self._rules.append(_Rule.parse(match["pattern"], match["name"], match["case"]))
            elif not is_empty_entry:
                self._rules.append(_Rule.create_default())
            position = match.end()

    def apply(self, subject: str) -> str:
        """Return the principal name for the subject. Raises `NoRuleError` if no rule matches."""
        for rule in self._rules:
            if rule.pattern.fullmatch(subject):
                return rule.apply(subject)
        raise NoRuleError(f"no rule of {SETTING} applies to {subject}")


class _Rule(NamedTuple):
    """One mapping rule.

    ``replacement`` replaces the matching text, and is ``None`` if the subject stays unchanged. ``case`` is ``L`` to
    convert the result to lower case, ``U`` for upper case, or empty.
    """

    pattern: re.Pattern[str]
    replacement: str | None
    case: str

    @classmethod
    def create_default(cls) -> _Rule:
        """Create the rule DEFAULT, which maps every subject to itself."""
        return cls(re.compile(".*", re.DOTALL), replacement=None, case="")

    @classmethod
    def parse(cls, pattern: str, replacement: str, case: str) -> _Rule:
        if "$" in _REFERENCE.sub("", replacement):
            raise ConfigError(SETTING, "in the new name a number must follow each $")
        try:
            return cls(re.compile(pattern), replacement, case)
        except re.error:
            raise ConfigError(SETTING, "a rule has an invalid regular expression") from None

    def apply(self, subject: str) -> str:
        if self.replacement is None:
            return subject

        # As in Kafka, each match within the subject is replaced, and not only the subject as a whole.
        name = self.pattern.sub(partial(_expand_replacement, self.replacement), subject)
        if self.case == "L":
            return name.lower()
        if self.case == "U":
            return name.upper()
        return name


def _expand_replacement(replacement: str, subject_match: re.Match[str]) -> str:
    return _REFERENCE.sub(partial(_expand_reference, subject_match), replacement)


def _expand_reference(subject_match: re.Match[str], reference: re.Match[str]) -> str:
    """Return the text that an escaped character or a group reference represents.

    The group number is the longest prefix of the digits that names an existing group, and the remaining digits are
    literal text. A reference that names no group stays as it is.
    """
    digits = reference["digits"]
    if digits is None:
        return reference["escaped"]

    group_count = subject_match.re.groups
    number_length = 0
    while number_length < len(digits) and int(digits[: number_length + 1]) <= group_count:
        number_length += 1
    if number_length == 0:
        return reference.group()

    group_number = int(digits[:number_length])
    group_text = subject_match[group_number] or ""
    return group_text + digits[number_length:]


def subject_of(certificate: bytes) -> str:
    """Return the subject of a DER certificate, such as ``CN=alice,OU=Admins,O=Example``."""
    from cryptography import x509

    return name_text(x509.load_der_x509_certificate(certificate).subject)


def name_text(name: Name) -> str:
    """Format a distinguished name as Java does (RFC 2253)."""
    relative_names = ["+".join(map(_format_attribute, attributes)) for attributes in name.rdns]
    return ",".join(reversed(relative_names))


def _format_attribute(attribute: NameAttribute[str | bytes]) -> str:
    object_id = attribute.oid.dotted_string
    if object_id not in _SHORT_NAMES or isinstance(attribute.value, bytes):
        return f"{object_id}=#{_encode_value(attribute).hex()}"

    value = _NEEDS_ESCAPING.sub(_escape_characters, attribute.value).replace("\0", "\\00")
    return f"{_SHORT_NAMES[object_id]}={value}"


def _escape_characters(match: re.Match[str]) -> str:
    return "".join(f"\\{character}" for character in match.group())


def _encode_value(attribute: NameAttribute[str | bytes]) -> bytes:
    """Return the attribute's value in DER.

    The value is cut out of an encoded name that has only this attribute, where it follows the object id.
    """
    from cryptography import x509

    data = x509.Name([attribute]).public_bytes()
    for _ in range(_DER_NAME_DEPTH):
        header_size, _content_size = _read_der_header(data)
        data = data[header_size:]

    header_size, object_id_size = _read_der_header(data)
    return data[header_size + object_id_size :]


def _read_der_header(data: bytes) -> tuple[int, int]:
    """Return the sizes in bytes of the first DER value's header (its tag and length) and of its content."""
    length_byte = data[1]
    if length_byte < _DER_LONG_FORM:
        return _DER_SHORT_HEADER_BYTES, length_byte

    header_size = _DER_SHORT_HEADER_BYTES + length_byte - _DER_LONG_FORM
    return header_size, int.from_bytes(data[_DER_SHORT_HEADER_BYTES:header_size], "big")
