"""Maps a certificate's subject to a principal, by ``ssl.principal.mapping.rules``.

The name is written as Java writes it, since ACLs and rules have it in that form.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, NamedTuple

from kafkaproto.config.values import ConfigError

if TYPE_CHECKING:
    from cryptography.x509 import Name, NameAttribute

SETTING = "ssl.principal.mapping.rules"

_SHORT_NAMES = {
    "2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O",
    "2.5.4.11": "OU", "0.9.2342.19200300.100.1.1": "UID", "0.9.2342.19200300.100.1.25": "DC",
}  # fmt: skip
"""Java writes the values of all others in hex."""
_ESCAPED = re.compile(r'[,=+<>#;"\\]|^[ \r]+|[ \r]+\Z')

_RULE = re.compile(
    r"""
    \s*
    (?: DEFAULT | RULE: (?P<pattern> (?: \\. | [^\\/] )*+ ) / (?P<name> (?: \\. | [^\\/] )*+ ) / (?P<case> [LU]? ) )?
    \s* (?: , | \Z )
    """,
    re.VERBOSE | re.DOTALL,
)
_REFERENCE = re.compile(r"\\(?P<plain>.)|\$(?P<digits>[0-9]+)", re.DOTALL)


class NoRuleError(Exception):
    """No rule matches the subject, so it has no principal."""


class PrincipalRules:
    """The rules of ``ssl.principal.mapping.rules``. The first one whose pattern matches the whole name counts."""

    def __init__(self, text: str = "DEFAULT") -> None:
        """Raises ``ConfigError``."""
        self._rules: list[_Rule] = []
        position = 0
        while position < len(text):
            found = _RULE.match(text, position)
            if found is None:
                raise ConfigError(
                    SETTING, "expected DEFAULT, or rules like RULE:^CN=(.*?),.*$/$1/L, with commas between"
                )
            if found["pattern"] is not None:
                self._rules.append(_Rule.of(found["pattern"], found["name"], found["case"]))
            elif found[0].strip(" ,\t\n"):
                self._rules.append(_Rule(re.compile(".*", re.DOTALL), None, ""))
            position = found.end()

    def apply(self, subject: str) -> str:
        """The principal name for that subject. Raises `NoRuleError`."""
        for rule in self._rules:
            if rule.pattern.fullmatch(subject):
                return rule.apply(subject)
        raise NoRuleError(f"no rule of {SETTING} applies to {subject}")


class _Rule(NamedTuple):
    """``name`` is what the matching text is replaced by. It is ``None`` if the text stays."""

    pattern: re.Pattern[str]
    name: str | None
    case: str

    @classmethod
    def of(cls, pattern: str, name: str, case: str) -> _Rule:
        if "$" in _REFERENCE.sub("", name):
            raise ConfigError(SETTING, "in the new name a number must follow each $")
        try:
            return cls(re.compile(pattern), name, case)
        except re.error:
            raise ConfigError(SETTING, "a rule has an invalid regular expression") from None

    def apply(self, subject: str) -> str:
        name = self.name
        if name is None:
            return subject
        # As in Kafka, each match within the name is replaced, and not only the name as a whole.
        made = self.pattern.sub(
            lambda found: _REFERENCE.sub(lambda reference: _referred(reference, found), name), subject
        )
        return {"L": made.lower(), "U": made.upper()}.get(self.case, made)


def _referred(reference: re.Match[str], found: re.Match[str]) -> str:
    """The text of a group. The number has as many digits as there are groups for. Without one the reference stays."""
    digits, groups = reference["digits"], found.re.groups
    if digits is None:
        return reference["plain"]
    used = 0
    while used < len(digits) and int(digits[: used + 1]) <= groups:
        used += 1
    return (found[int(digits[:used])] or "") + digits[used:] if used else reference[0]


def subject_of(certificate: bytes) -> str:
    """The name of the owner of a certificate in DER, as ``CN=alice,OU=Admins,O=Example``."""
    from cryptography import x509

    return name_text(x509.load_der_x509_certificate(certificate).subject)


def name_text(name: Name) -> str:
    """The name as Java writes it (RFC 2253)."""
    return ",".join("+".join(map(_attribute, part)) for part in reversed(list(name.rdns)))


def _attribute(attribute: NameAttribute[Any]) -> str:
    kind = attribute.oid.dotted_string
    if kind not in _SHORT_NAMES or isinstance(attribute.value, bytes):
        return f"{kind}=#{_encoded(attribute).hex()}"
    value = _ESCAPED.sub(lambda found: "".join(f"\\{sign}" for sign in found[0]), attribute.value)
    return f"{_SHORT_NAMES[kind]}={value}".replace("\0", "\\00")


def _encoded(attribute: NameAttribute[Any]) -> bytes:
    """The value in DER. It is the last part of a name that has nothing else, and the object id comes before it."""
    from cryptography import x509

    data = x509.Name([attribute]).public_bytes()
    for _ in range(3):
        data = data[_length(data)[0] :]
    return data[sum(_length(data)) :]


def _length(data: bytes) -> tuple[int, int]:
    """How many bytes the tag and the length of this value take, and how many the value itself."""
    first, long_form = data[1], 0x80
    if first < long_form:
        return 2, first
    end = 2 + first - long_form
    return end, int.from_bytes(data[2:end], "big")
