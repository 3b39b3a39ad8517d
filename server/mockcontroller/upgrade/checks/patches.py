"""The known defects of Kafka's patch releases, and the choice of the patch release to install.

Only defects of servers are listed. ``docs/dev/upgrade-hazards.md`` has the evidence for each.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from kafkaproto.protocol.releases import LAST_TESTED_PATCHES, release_number, release_of
from mockcontroller.upgrade.checks import patch_conditions
from mockcontroller.upgrade.facts.situation import Situation


class PatchDefect(NamedTuple):
    """A defect that the earlier patch releases of some minor releases have."""

    fixed_in: tuple[str, ...]
    """The first patch release with the fix, for each minor release that began without it, oldest first."""
    effect: str
    """What goes wrong, as a phrase that follows the name of a release."""
    affects: Callable[[Situation], bool] | None = None
    """Whether a cluster may be affected, or ``None`` if every cluster counts as affected."""
    unfixed_in: tuple[str, ...] = ()
    """The minor releases whose last tested patch release is known to have the defect."""


TIERED_RETENTION = PatchDefect(
    ("4.3.2",),
    "can delete tiered data too early after leader changes (KAFKA-20732)",
    patch_conditions.may_use_tiered_storage,
    unfixed_in=("3.9", "4.0", "4.1", "4.2"),
)
STALE_QUOTA_CALLBACK = PatchDefect(
    ("4.2.2", "4.3.2"),
    "can stop updating quota callbacks while brokers are fenced (KAFKA-20746)",
    patch_conditions.may_use_quota_callback,
    unfixed_in=("4.0", "4.1"),
)

PATCH_DEFECTS = (
    PatchDefect(("3.9.1",), "does not start with a controller listener on 0.0.0.0"),
    # No source shows the clients, or the bootstrap.checkpoint of every node.
    PatchDefect(("4.0.1",), "rejects clients that need JoinGroup v0 or v1"),
    PatchDefect(("4.0.1",), "does not start on a directory formatted below 3.3-IV3"),
    PatchDefect(("4.2.1",), "can break transactional producers during the restart (KAFKA-20322)"),
    PatchDefect(("4.2.1",), "has defects of share and streams groups (KAFKA-20505, KAFKA-20254)"),
    PatchDefect(
        ("4.2.2",),
        "lets groups mix protocols although migration is disabled (KAFKA-20640)",
        patch_conditions.may_forbid_group_migration,
    ),
    PatchDefect(
        ("4.2.2", "4.3.2"),
        "can corrupt large consumer groups that change protocol (KAFKA-20845)",
        patch_conditions.may_downgrade_groups,
    ),
    STALE_QUOTA_CALLBACK,
    TIERED_RETENTION,
)


class PatchChoice(NamedTuple):
    """The patch releases of one minor release that suit a cluster."""

    recommended: str
    """The last patch release that this project has run."""
    minimum: str
    """The lowest patch release with every fix that the cluster may need, of those that the minor release has."""
    reasons: tuple[str, ...] = ()
    """The defects that exclude the earlier patch releases, each as a sentence without a full stop."""


def choose_patch(situation: Situation, release: str) -> PatchChoice:
    """Choose among the patch releases of ``release``."""
    minimum = f"{release}.0"
    reasons = []
    for defect in PATCH_DEFECTS:
        fix = next((version for version in defect.fixed_in if release_of(version) == release), None)
        if fix is not None and (defect.affects is None or defect.affects(situation)):
            minimum = max(minimum, fix, key=release_number)
            defective_patches = f"{release}.0" if fix == f"{release}.1" else f"Kafka before {fix}"
            reasons.append(f"{defective_patches} {defect.effect}")
    # Explicit feature levels may belong to a release that was never tested.
    recommended = LAST_TESTED_PATCHES.get(release, minimum)
    return PatchChoice(recommended, minimum, tuple(reasons))
