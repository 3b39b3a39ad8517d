"""The errors that the codec raises. Each has its data as attributes, and makes its text from them.

* ``KafkaProtoError`` is the base of all others.
* ``SchemaError`` means that a definition is invalid, or that definitions conflict.
* ``DecodeError`` means that bytes are not the expected message.
* ``EncodeError`` means that a message can't be written.
* ``JsonFormError`` means that JSON is not the form of a message.
* ``UnsupportedVersionError`` means that the message doesn't have this version, or that a field is set which this
  version lacks.
* ``UnknownMessageError`` means that the set of definitions has no message with this name or API key.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

Location = tuple[str, int]
"""An invalid field's path, such as ``topics[3].name`` or empty for the message, and its offset."""


class KafkaProtoError(Exception):
    """The base of every error of this package. Each can be copied and pickled, as test runners and workers do."""


class SchemaError(KafkaProtoError):
    """A definition, or a set of definitions, breaks a rule.

    * ``rule`` describes the violation.
    * ``file`` is the name of the definition's file. In a jar, it is that of the member.
    * ``field`` is the dotted path of the invalid field or key; empty for the whole file.
    * ``line`` counts from 1, and is ``None`` if the error is not in a single line.
    """

    def __init__(self, rule: str, *, file: str = "", field: str = "", line: int | None = None) -> None:
        self.rule, self.file, self.field, self.line = rule, file, field, line
        super().__init__(rule, file, field, line)

    def __reduce__(self) -> tuple[Any, ...]:
        return partial(type(self), file=self.file, field=self.field, line=self.line), (self.rule,)

    def __str__(self) -> str:
        where = self.file + (f":{self.line}" if self.line is not None else "")
        return ": ".join(part for part in (where, self.field, self.rule) if part)


class DecodeError(KafkaProtoError):
    """The bytes are not the expected message.

    ``reason``, ``path``, ``offset`` and the error's text are computed on first access, by decoding again with the
    reference codec. That takes milliseconds for a large message; a server that only closes the connection can use
    ``brief`` instead.
    """

    def __init__(
        self,
        reason: str | Callable[[], tuple[str, Location]],
        locate: Location | Callable[[], Location] = ("", 0),
        *,
        message: str = "",
    ) -> None:
        self.message = message
        self._reason, self._locate = reason, locate
        super().__init__(self.brief)

    def __reduce__(self) -> tuple[Any, ...]:
        return partial(type(self), message=self.message), (self.reason, self._location())

    @property
    def brief(self) -> str:
        """The reason, as far as it is known without decoding again."""
        return f"not a valid {self.message or 'message'}" if callable(self._reason) else self._reason

    @property
    def reason(self) -> str:
        """Why the bytes are invalid."""
        if callable(self._reason):
            self._reason, self._locate = self._reason()
        return self._reason

    def _location(self) -> Location:
        if callable(self._reason):
            self._reason, self._locate = self._reason()
        if callable(self._locate):
            self._locate = self._locate()
        return self._locate

    @property
    def path(self) -> str:
        """The invalid field, as attributes of the message: ``topics[3].partitions[0].replicas``."""
        return self._location()[0]

    @property
    def offset(self) -> int:
        """The offset of the invalid field in the data."""
        return self._location()[1]

    def within(self, part: str) -> DecodeError:
        """The same error with a path that begins with ``part``, which is what the message is in a frame."""

        def explain() -> tuple[str, Location]:
            return self.reason, (f"{part}.{self.path}" if self.path else part, self.offset)

        return DecodeError(explain)

    def __str__(self) -> str:
        what = ".".join(part for part in (self.message, self.path) if part) or "message"
        return f"{what} at offset {self.offset}: {self.reason}"


class EncodeError(KafkaProtoError):
    """The message can't be encoded. ``path`` names the invalid field."""

    def __init__(self, reason: str, path: str = "", *, message: str = "") -> None:
        self.reason, self.path, self.message = reason, path, message
        super().__init__(reason, path, message)

    def __reduce__(self) -> tuple[Any, ...]:
        return partial(type(self), message=self.message), (self.reason, self.path)

    def __str__(self) -> str:
        what = ".".join(part for part in (self.message, self.path) if part) or "message"
        return f"{what}: {self.reason}"


class JsonFormError(KafkaProtoError):
    """The JSON does not match the message. ``path`` consists of JSON keys."""

    def __init__(self, reason: str, path: str = "", *, message: str = "") -> None:
        self.reason, self.path, self.message = reason, path, message
        super().__init__(reason, path, message)

    def __reduce__(self) -> tuple[Any, ...]:
        return partial(type(self), message=self.message), (self.reason, self.path)

    def __str__(self) -> str:
        return f"{'.'.join(part for part in (self.message, self.path) if part)}: {self.reason}"


class UnsupportedVersionError(KafkaProtoError):
    """The message doesn't have this version, or a field is set that this version lacks.

    ``path`` names the field, and is empty if the version itself is unsupported. ``ignorable`` fields cause no error.
    """

    def __init__(self, message: str, version: int, *, valid: str = "", path: str = "") -> None:
        self.message, self.version, self.valid, self.path = message, version, valid, path
        super().__init__(message, version, valid, path)

    def __reduce__(self) -> tuple[Any, ...]:
        return partial(type(self), valid=self.valid, path=self.path), (self.message, self.version)

    def __str__(self) -> str:
        if self.path:
            return f"{self.message}.{self.path}: set, but version {self.version} has no such field"
        return f"{self.message}: version {self.version} is not one of its versions ({self.valid})"


class UnknownMessageError(KafkaProtoError, LookupError):
    """The set of definitions has no message with this name or API key."""

    def __init__(self, what: str, hint: str = "") -> None:
        self.what, self.hint = what, hint
        super().__init__(what, hint)

    def __str__(self) -> str:
        return f"no {self.what} in this set" + (f" ({self.hint})" if self.hint else "")


class Refused(ValueError):  # noqa: N818 - the outcome of a call, never seen outside
    """The fast codecs can't read these bytes, or can't write this message. The reference codec knows why."""
