"""The released functions of ``upgrade.hazards`` and ``upgrade.min_isr``, which take an `Upgrade`."""

from __future__ import annotations

from collections.abc import Iterator

from mockcontroller.upgrade.config_hazards import Hazard, find_all_hazards
from mockcontroller.upgrade.released.cluster import Upgrade
from mockcontroller.upgrade.rules import configs, startup
from mockcontroller.upgrade.rules.min_isr import MinIsr, compare_min_isr

__all__ = ["Hazard", "MinIsr", "check_min_isr", "find_hazards", "find_notices", "needs_floor", "needs_migration"]


def needs_floor(upgrade: Upgrade) -> bool:
    """Whether a node of the target release would replay a metadata.version that it does not support."""
    return startup.needs_floor(upgrade.situation)


def needs_migration(upgrade: Upgrade) -> bool:
    """Whether a ZooKeeper migration is unfinished, and a voter may still be able to finalize it."""
    return startup.needs_migration(upgrade.situation)


def find_hazards(upgrade: Upgrade) -> list[Hazard]:
    """Check the dynamic configs, and the static configs that are known."""
    return find_all_hazards(upgrade.situation)


def find_notices(upgrade: Upgrade) -> Iterator[str]:
    """The changes on the way that cannot be checked from outside a node."""
    return (finding.text for finding in configs.release_notes_are_heeded.apply(upgrade.situation).findings)


def check_min_isr(upgrade: Upgrade) -> MinIsr:
    """Compare the min.insync.replicas that each broker applies now with the one that it would apply afterwards."""
    return compare_min_isr(upgrade.situation)
