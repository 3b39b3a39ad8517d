"""The SCRAM credentials in the metadata log, behind questions that reveal none of their keys."""

from __future__ import annotations

import hmac
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, cast

from kafkaproto.kraft.metadata.keyed_records import ScramCredentials
from kafkaproto.protocol.scram import MECHANISMS, ScramKeys, salt_password
from kafkaproto.schema.secrets import HIDDEN_KEY
from kafkaupgrade.facts.unknown import REPLACED_IN_COPY, Unknown

if TYPE_CHECKING:
    from kafkaproto.messages import UserScramCredentialRecord


@dataclass(frozen=True, slots=True)
class ScramUsers:
    """The users that can authenticate with SCRAM. A ``mechanism`` is a name such as ``SCRAM-SHA-256``."""

    _credentials: ScramCredentials = field(default_factory=ScramCredentials, repr=False, hash=False)

    def has_any(self, mechanism: str) -> bool:
        """Return whether some user has a credential for the mechanism."""
        records = cast("list[UserScramCredentialRecord]", self._credentials.values())
        return any(record.mechanism == MECHANISMS[mechanism] for record in records)

    def has(self, user: str, mechanism: str) -> bool:
        """Return whether the user has a credential for the mechanism."""
        return (user, MECHANISMS[mechanism]) in self._credentials

    def accepts(self, user: str, mechanism: str, password: str) -> bool | Unknown:
        """Return whether the user's credential, which must exist, has this password. That takes milliseconds."""
        number = MECHANISMS[mechanism]
        record = cast("UserScramCredentialRecord", self._credentials[user, number])
        if record.stored_key == HIDDEN_KEY:
            return REPLACED_IN_COPY
        _, salted_password = salt_password(password, number, record.iterations, record.salt)
        keys = ScramKeys.of_salted(salted_password, number, record.salt, record.iterations)
        return hmac.compare_digest(keys.stored_key, record.stored_key)
