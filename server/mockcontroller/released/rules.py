"""The functions that earlier kafkaproto releases had in ``upgrade.hazards`` and ``upgrade.min_isr``.

Each function takes an `Upgrade`, and passes its situation to the planner's rules.
"""

from __future__ import annotations

from collections.abc import Iterator

from kafkaupgrade.checks.config_hazards import Hazard, find_all_hazards
from kafkaupgrade.checks.rules import release_notes, startup
from kafkaupgrade.checks.rules.min_isr import MinIsr, compare_min_isr
from mockcontroller.released.cluster import Upgrade

__all__ = ["Hazard", "MinIsr", "check_min_isr", "find_hazards", "find_notices", "needs_floor", "needs_migration"]


def needs_floor(upgrade: Upgrade) -> bool:
    """Return whether a node of the target release would replay a metadata.version that it does not support."""
    return startup.needs_floor(upgrade.situation)


def needs_migration(upgrade: Upgrade) -> bool:
    """Return whether a ZooKeeper migration is unfinished, and a voter may still be able to finalize it."""
    return startup.needs_migration(upgrade.situation)


def find_hazards(upgrade: Upgrade) -> list[Hazard]:
    """Return the hazards among all dynamic and static configs that are known."""
    return find_all_hazards(upgrade.situation)


def find_notices(upgrade: Upgrade) -> Iterator[str]:
    """Return the notices about changes in the crossed releases that cannot be checked from outside a node."""
    result = release_notes.release_notes_are_heeded.apply(upgrade.situation)
    return (finding.text for finding in result.findings)


def check_min_isr(upgrade: Upgrade) -> MinIsr:
    """Compare each broker's min.insync.replicas before and after the upgrade."""
    return compare_min_isr(upgrade.situation)
