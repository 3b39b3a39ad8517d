"""How a node retires controllers (UnregisterController, API key 94).

A *vanilla* node is stock Kafka, which deletes the controller's registration from metadata.version 33 on. A *patched*
node has the decommission patch (KAFKA-20295). That works from metadata.version 15 on, by keeping the registration and
marking it as decommissioned. A *guard* is a check that rejects the retirement of a voter.

Stock Kafka has no guard up to 4.4. A vanilla node with the guard ``live`` simulates Kafka's trunk (KAFKA-20865).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from kafkaproto.common.command_options import OptionError
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL, CONTROLLER_UNREGISTRATION_LEVEL
from kafkaproto.protocol.releases import UNREGISTERS_CONTROLLERS, ReleaseFacts, is_since

ENCODINGS = ("A+G", "A")
GUARDS = ("static", "live")
"""All guards. A patched node has them by default."""
STOCK_GUARDS = frozenset({"live"})
"""The guards that a vanilla node can have. It has none by default."""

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

    @property
    def follows_trunk(self) -> bool:
        """Whether the node treats voters as Kafka's trunk does.

        Trunk rejects a voter before it checks the metadata.version and the registration. It also rejects feature
        updates while a voter has no registration.
        """
        return not self.patched and "live" in self.guards

    def deletes(self, metadata_version: int) -> bool:
        """Return whether a retired registration is deleted at this level, instead of marked."""
        return metadata_version >= CONTROLLER_UNREGISTRATION_LEVEL and (self.escalate or not self.patched)

    def lowest_metadata_version(self) -> int:
        """Return the level from which a controller can be retired. Below it the error is UNSUPPORTED_VERSION."""
        return CONTROLLER_REGISTRATION_LEVEL if self.patched else CONTROLLER_UNREGISTRATION_LEVEL


VANILLA = Behaviour(patched=False, guards=frozenset())


def behaviour_of(facts: ReleaseFacts, options: Mapping[str, Any]) -> Behaviour:
    """Build the behaviour of a node of this release from its options. Raises ``OptionError``."""
    name = options["behaviour"]
    encoding = options["encoding"]
    escalate = options["escalate"]
    guards = None if options["guards"] is None else _parse_guards(options["guards"])
    if encoding not in (None, *ENCODINGS):
        raise OptionError(f"--encoding {encoding}: must be A+G or A")

    has_stock_api = is_since(facts.release, UNREGISTERS_CONTROLLERS)
    if name == "vanilla":
        if encoding not in (None, _DEFAULT_ENCODING) or escalate is not None:
            raise OptionError("--encoding and --escalate need a patched node; this one is vanilla")
        guards = guards or frozenset()
        if patch_guards := sorted(guards - STOCK_GUARDS):
            raise OptionError(f"--guards {','.join(patch_guards)} needs a patched node; this one is vanilla")
        # A node of an earlier release has no API to guard. It keeps the option for a restart with a later one.
        return VANILLA._replace(guards=guards) if has_stock_api else VANILLA
    if name != "patched":
        raise OptionError(f"--behaviour {name}: must be patched or vanilla")

    if escalate is None:
        escalate = has_stock_api
    elif escalate and not has_stock_api:
        raise OptionError(
            f"--escalate: release {facts.release} can't delete a registration; that came with {UNREGISTERS_CONTROLLERS}"
        )
    if guards is None:
        guards = frozenset(GUARDS)
    return Behaviour(patched=True, encoding=encoding or _DEFAULT_ENCODING, guards=guards, escalate=escalate)


def _parse_guards(guards: str | Iterable[str]) -> frozenset[str]:
    if isinstance(guards, str):
        names = [name.strip() for name in guards.split(",")]
    else:
        names = list(guards)
    if names == ["none"]:
        return frozenset()
    for name in names:
        if name not in GUARDS:
            raise OptionError(f"--guards {','.join(names)}: must be a list of {' and '.join(GUARDS)}, or none alone")
    return frozenset(names)
