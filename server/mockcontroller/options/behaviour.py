"""How a node retires controllers (API key 94): with the decommission patch, or as stock Kafka does."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL, CONTROLLER_UNREGISTRATION_LEVEL
from kafkaproto.protocol.releases import ReleaseFacts
from mockcontroller.options.table import OptionError

ENCODINGS = ("A+G", "A")
GUARDS = ("static", "live")

_DEFAULT_ENCODING = "A+G"


class Behaviour(NamedTuple):
    """How a node handles API key 94."""

    patched: bool = True
    """Whether the node has the decommission patch. Without it, only a sole ``live`` guard has an effect."""
    encoding: str = _DEFAULT_ENCODING
    """``A`` if a registration is only marked, and ``A+G`` if it also gets open feature ranges."""
    guards: frozenset[str] = frozenset(GUARDS)
    """``static`` rejects the ids in the node's ``controller.quorum.voters``, and ``live`` the current voters."""
    escalate: bool = False
    """Whether a registration is deleted instead of marked, from metadata.version 33 on."""

    def enforces(self, guard: str) -> bool:
        """Return whether a guard applies. Stock Kafka has none up to 4.4, and only ``live`` after it (KAFKA-20865)."""
        if not self.patched and "static" in self.guards:
            # A stock node with the default guards enforces none of them.
            return False
        return guard in self.guards

    def deletes(self, metadata_version: int) -> bool:
        """Return whether a retired registration is deleted at this level, instead of marked."""
        return metadata_version >= CONTROLLER_UNREGISTRATION_LEVEL and (self.escalate or not self.patched)

    def lowest_metadata_version(self) -> int:
        """Return the level from which a controller can be retired. Below it the error is UNSUPPORTED_VERSION."""
        return CONTROLLER_REGISTRATION_LEVEL if self.patched else CONTROLLER_UNREGISTRATION_LEVEL


VANILLA = Behaviour(patched=False)


def behaviour_of(facts: ReleaseFacts, options: Mapping[str, Any]) -> Behaviour:
    """Build the behaviour of a node of this release from its options. Raises ``OptionError``."""
    name = options["behaviour"]
    encoding = options["encoding"]
    escalate = options["escalate"]
    guards = _parse_guards(options["guards"])
    if encoding not in (None, *ENCODINGS):
        raise OptionError(f"--encoding {encoding}: must be A+G or A")

    if name == "vanilla":
        changes_encoding = encoding not in (None, _DEFAULT_ENCODING)
        if changes_encoding or guards == {"static"} or escalate is not None:
            raise OptionError("--encoding, --escalate and --guards static need a patched node; this one is vanilla")
        return VANILLA._replace(guards=guards)
    if name != "patched":
        raise OptionError(f"--behaviour {name}: must be patched or vanilla")

    can_delete = facts.latest_production_metadata_version.level >= CONTROLLER_UNREGISTRATION_LEVEL
    if escalate is None:
        escalate = can_delete
    elif escalate and not can_delete:
        raise OptionError(f"--escalate: release {facts.release} can't delete a registration; that came with 4.4")
    return Behaviour(patched=True, encoding=encoding or _DEFAULT_ENCODING, guards=guards, escalate=escalate)


def _parse_guards(guards: str | Iterable[str] | None) -> frozenset[str]:
    if guards is None:
        return frozenset(GUARDS)
    if isinstance(guards, str):
        names = [name.strip() for name in guards.split(",")]
    else:
        names = list(guards)
    if names == ["none"]:
        return frozenset()
    for name in names:
        if name not in GUARDS:
            raise OptionError(f"--guards {','.join(names)}: must be static, live, both, or none alone")
    return frozenset(names)
