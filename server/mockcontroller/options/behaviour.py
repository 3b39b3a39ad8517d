"""How a node retires controllers (API key 94): with the decommission patch, or as its release was published."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL, CONTROLLER_UNREGISTRATION_LEVEL
from kafkaproto.protocol.releases import ReleaseFacts
from mockcontroller.options.table import OptionError

ENCODINGS = ("A+G", "A")
GUARDS = ("static", "live")


class Behaviour(NamedTuple):
    """How a node handles API key 94.

    * ``patched`` is whether it has the decommission patch. Without it, only ``guards`` of ``live`` alone has an effect.
    * ``encoding`` is ``A`` if a registration is only marked, and ``A+G`` if it also gets open ranges.
    * ``guards``: ``static`` rejects ids in the node's ``controller.quorum.voters``, and ``live`` the current voters.
    * ``escalate`` deletes the registration instead of marking it, from metadata.version 33 on.
    """

    patched: bool = True
    encoding: str = "A+G"
    guards: frozenset[str] = frozenset(GUARDS)
    escalate: bool = False

    def enforces(self, guard: str) -> bool:
        """Whether the guard applies. Stock Kafka has none up to 4.4, and only ``live`` after it (KAFKA-20865)."""
        return guard in self.guards and (self.patched or "static" not in self.guards)

    def deletes(self, metadata_version: int) -> bool:
        """Whether a retired registration is deleted at this level, not marked."""
        return metadata_version >= CONTROLLER_UNREGISTRATION_LEVEL and (self.escalate or not self.patched)

    def lowest_metadata_version(self) -> int:
        """The level from which a controller can be retired. Below it the error is UNSUPPORTED_VERSION."""
        return CONTROLLER_REGISTRATION_LEVEL if self.patched else CONTROLLER_UNREGISTRATION_LEVEL


VANILLA = Behaviour(patched=False)


def behaviour_of(facts: ReleaseFacts, options: Mapping[str, Any]) -> Behaviour:
    """How a node of that release behaves by these options. Raises ``OptionError``."""
    name, encoding, escalate = (options[name] for name in ("behaviour", "encoding", "escalate"))
    guards = frozenset(GUARDS) if options["guards"] is None else _guards(options["guards"])
    if encoding not in (None, *ENCODINGS):
        raise OptionError(f"--encoding {encoding}: must be A+G or A")
    if name == "vanilla":
        if encoding not in (None, ENCODINGS[0]) or guards == {"static"} or escalate is not None:
            raise OptionError("--encoding, --escalate and --guards static need a patched node; this one is vanilla")
        return VANILLA._replace(guards=guards)
    if name != "patched":
        raise OptionError(f"--behaviour {name}: must be patched or vanilla")
    can_delete = facts.latest_production_metadata_version.level >= CONTROLLER_UNREGISTRATION_LEVEL
    if escalate and not can_delete:
        raise OptionError(f"--escalate: release {facts.release} can't delete a registration; that came with 4.4")
    return Behaviour(True, encoding or ENCODINGS[0], guards, can_delete if escalate is None else escalate)


def _guards(guards: str | Iterable[str]) -> frozenset[str]:
    names = [name.strip() for name in guards.split(",")] if isinstance(guards, str) else list(guards)
    if names == ["none"]:
        return frozenset()
    for name in names:
        if name not in GUARDS:
            raise OptionError(f"--guards {','.join(names)}: must be static, live, both, or none alone")
    return frozenset(names)
