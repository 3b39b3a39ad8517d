"""The errors that the codec raises. Each error has its data as attributes, and builds its text from them.

* ``KafkaProtoError`` is the base of all others.
* ``SchemaError`` means that a definition is invalid, or that definitions conflict.
* ``DecodeError`` means that bytes are not the expected message.
* ``EncodeError`` means that a message can't be written.
* ``JsonFormError`` means that JSON does not match the message.
* ``UnsupportedVersionError`` means that the message doesn't have this version, or that a field is set which this
  version lacks.
* ``UnknownMessageError`` means that the set of definitions has no message with this name or API key.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

Location = tuple[str, int]
"""An invalid field's path, such as ``topics[3].name`` or empty for the message, and its offset."""


class KafkaProtoError(Exception):
    """The base of every error of this package. All can be copied and pickled, which test runners and workers need."""


class SchemaError(KafkaProtoError):
    """A definition, or a set of definitions, breaks a rule.

    * ``rule`` describes the violation.
    * ``file`` is the name of the definition's file, or of its entry in a jar.
    * ``field`` is the dotted path of the invalid field or key; empty for the whole file.
    * ``line`` counts from 1, and is ``None`` if the error is not in a single line.
    """

    def __init__(self, rule: str, *, file: str = "", field: str = "", line: int | None = None) -> None:
        self.rule = rule
        self.file = file
        self.field = field
        self.line = line
        super().__init__(rule, file, field, line)

    def __reduce__(self) -> tuple[object, ...]:
        return partial(type(self), file=self.file, field=self.field, line=self.line), (self.rule,)

    def __str__(self) -> str:
        position = self.file
        if self.line is not None:
            position += f":{self.line}"
        return ": ".join(part for part in (position, self.field, self.rule) if part)


class DecodeError(KafkaProtoError):
    """The bytes are not the expected message.

    ``reason``, ``path``, ``offset`` and the error's text are computed on first access, by decoding again with the
    reference codec. That takes milliseconds for a large message; a server that only closes the connection can use
    ``brief`` instead.

    For that purpose, the constructor accepts a function in place of ``reason``, which returns both the reason and the
    location, or in place of ``locate``, which returns only the location.
    """

    def __init__(
        self,
        reason: str | Callable[[], tuple[str, Location]],
        locate: Location | Callable[[], Location] = ("", 0),
        *,
        message: str = "",
    ) -> None:
        self.message = message
        self._reason = reason
        self._location = locate
        super().__init__(self.brief)

    def __reduce__(self) -> tuple[object, ...]:
        return partial(type(self), message=self.message), (self.reason, self._resolve_location())

    @property
    def brief(self) -> str:
        """The reason, as far as it is known without decoding again."""
        if callable(self._reason):
            return f"not a valid {self.message or 'message'}"
        return self._reason

    @property
    def reason(self) -> str:
        """The reason why the bytes are invalid."""
        if callable(self._reason):
            self._reason, self._location = self._reason()
        return self._reason

    @property
    def path(self) -> str:
        """The invalid field, as attributes of the message: ``topics[3].partitions[0].replicas``."""
        path, _ = self._resolve_location()
        return path

    @property
    def offset(self) -> int:
        """The offset of the invalid field in the data."""
        _, offset = self._resolve_location()
        return offset

    def within(self, part: str) -> DecodeError:
        """Return the same error with a path that begins with ``part`` of a frame, such as ``header`` or ``body``."""

        def explain() -> tuple[str, Location]:
            path = f"{part}.{self.path}" if self.path else part
            return self.reason, (path, self.offset)

        return DecodeError(explain)

    def _resolve_location(self) -> Location:
        if callable(self._reason):
            self._reason, self._location = self._reason()
        if callable(self._location):
            self._location = self._location()
        return self._location

    def __str__(self) -> str:
        subject = _join_path(self.message, self.path) or "message"
        return f"{subject} at offset {self.offset}: {self.reason}"


class EncodeError(KafkaProtoError):
    """The message can't be encoded. ``path`` names the invalid field."""

    def __init__(self, reason: str, path: str = "", *, message: str = "") -> None:
        self.reason = reason
        self.path = path
        self.message = message
        super().__init__(reason, path, message)

    def __reduce__(self) -> tuple[object, ...]:
        return partial(type(self), message=self.message), (self.reason, self.path)

    def __str__(self) -> str:
        subject = _join_path(self.message, self.path) or "message"
        return f"{subject}: {self.reason}"


class JsonFormError(KafkaProtoError):
    """The JSON does not match the message. ``path`` consists of JSON keys."""

    def __init__(self, reason: str, path: str = "", *, message: str = "") -> None:
        self.reason = reason
        self.path = path
        self.message = message
        super().__init__(reason, path, message)

    def __reduce__(self) -> tuple[object, ...]:
        return partial(type(self), message=self.message), (self.reason, self.path)

    def __str__(self) -> str:
        return f"{_join_path(self.message, self.path)}: {self.reason}"


class UnsupportedVersionError(KafkaProtoError):
    """The message doesn't have this version, or a field is set that this version lacks.

    ``path`` names the field, and is empty if the version itself is unsupported; ``valid`` then lists the message's
    versions. Fields that the definition marks as ``ignorable`` cause no error.
    """

    def __init__(self, message: str, version: int, *, valid: str = "", path: str = "") -> None:
        self.message = message
        self.version = version
        self.valid = valid
        self.path = path
        super().__init__(message, version, valid, path)

    def __reduce__(self) -> tuple[object, ...]:
        return partial(type(self), valid=self.valid, path=self.path), (self.message, self.version)

    def __str__(self) -> str:
        if self.path:
            return f"{self.message}.{self.path}: set, but version {self.version} has no such field"
        return f"{self.message}: version {self.version} is not one of its versions ({self.valid})"


class UnknownMessageError(KafkaProtoError, LookupError):
    """The set of definitions has no message with this name or API key.

    ``what`` describes the missing message, as in ``request with API key 999``. ``hint`` is optional advice.
    """

    def __init__(self, what: str, hint: str = "") -> None:
        self.what = what
        self.hint = hint
        super().__init__(what, hint)

    def __str__(self) -> str:
        text = f"no {self.what} in this set"
        if self.hint:
            text += f" ({self.hint})"
        return text


class Refused(ValueError):  # noqa: N818 - an internal signal that never reaches the caller
    """A fast codec can't read these bytes, or can't write this message. The reference codec finds the reason."""


def _join_path(message: str, path: str) -> str:
    return ".".join(part for part in (message, path) if part)


def describe_missing_extra(extra: str, error: ImportError) -> str:
    """Say how to install the optional package whose import has failed."""
    # The project is not on PyPI, and pip may belong to another environment than this program.
    return (
        f"the package {error.name} is missing; reinstall this project with its {extra} extra: "
        f'give pip, pipx or uv "kafkaproto[{extra}] @ git+URL", or ".[{extra}]" in a clone'
    )
