"""How a node retires controllers (UnregisterController, API key 94).

A *vanilla* node is stock Kafka, which deletes the controller's registration from metadata.version 33 on. A *patched*
node simulates a fork with the decommission patch. It works from metadata.version 15 on, by keeping the registration and
marking it as decommissioned. A *guard* is a check that rejects the retirement of a voter.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from kafkaproto.common.command_options import OptionError
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL, CONTROLLER_UNREGISTRATION_LEVEL
from kafkaproto.protocol.releases import ReleaseFacts

ENCODINGS = ("A+G", "A")
GUARDS = ("static", "live")

_DEFAULT_ENCODING = "A+G"


class Behaviour(NamedTuple):
    """How a node handles a request to retire a controller."""

    patched: bool = True
    """Whether the node has the decommission patch."""
    encoding: str = _DEFAULT_ENCODING
    """``A`` only marks the registration. ``A+G`` also widens its feature ranges, for nodes that ignore the marker."""
    guards: frozenset[str] = frozenset(GUARDS)
    """``static`` rejects the ids in the node's ``controller.quorum.voters``, and ``live`` the current voters."""
    escalate: bool = False
    """Whether a registration is deleted instead of marked, from metadata.version 33 on."""

    def enforces(self, guard: str) -> bool:
        """Return whether a guard applies.

        Stock Kafka has no guard up to 4.4, so a vanilla node ignores the default guards, which include ``static``.
        Selecting ``live`` alone rejects voters, as later releases will (KAFKA-20865). Their order of checks is not
        measured.
        """
        if not self.patched and "static" in self.guards:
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
        needs_patch = changes_encoding or guards == {"static"} or escalate is not None
        if needs_patch:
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
