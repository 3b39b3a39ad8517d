"""The known defects of Kafka's patch releases, and the choice of the patch release to install.

Only defects of servers are listed. ``docs/dev/patch-defects.md`` has the evidence for each.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import NamedTuple

from kafkaproto.protocol.releases import LAST_TESTED_PATCHES, release_number, release_of
from kafkaupgrade.checks import patch_conditions, patch_exposure
from kafkaupgrade.checks.patch_exposure import Exposure
from kafkaupgrade.facts.situation import Situation


class PatchDefect(NamedTuple):
    """A defect that the earlier patch releases of some minor releases have."""

    fixed_in: tuple[str, ...]
    """The first patch release with the fix, for each minor release that had the defect, oldest first."""
    effect: str
    """What goes wrong, as a phrase that follows the name of a release."""
    affects: Callable[[Situation], bool] | None = None
    """Whether a cluster may be affected, or ``None`` if every cluster counts as affected."""
    unfixed_in: tuple[str, ...] = ()
    """The minor releases whose last tested patch release is known to have the defect. A plan for one warns."""
    introduced_in: tuple[str, ...] = ()
    """The first patch release with the defect, for each minor release that began without it."""
    find_exposure: Callable[[Situation], Exposure | None] | None = None
    """Finds the topics or brokers that a warning names. If set, it decides in place of ``affects`` whether to warn."""

    def may_affect(self, situation: Situation) -> bool:
        """Return whether the cluster meets the defect's condition, or may do so."""
        return self.affects is None or self.affects(situation)


PATCH_DEFECTS = (
    PatchDefect(("3.5.2",), "can leave partitions without an ISR during the restart (KAFKA-15353)"),
    PatchDefect(("3.6.1",), "can reject compressed records in transactions", patch_conditions.may_use_transactions),
    PatchDefect(("3.9.1",), "does not start with a controller listener on 0.0.0.0"),
    PatchDefect(
        ("3.9.1", "4.0.1"),
        "can let replicas diverge after a leader change (KAFKA-18723)",
        patch_conditions.may_have_followers,
    ),
    # No source shows the clients, or the bootstrap.checkpoint of every node.
    PatchDefect(("4.0.1",), "rejects clients that need JoinGroup v0 or v1"),
    PatchDefect(("4.0.1",), "does not start on a directory formatted below 3.3-IV3"),
    PatchDefect(
        ("4.0.2", "4.1.1"),
        "can exhaust the heap while loading groups (KAFKA-19716)",
        patch_conditions.may_have_groups,
    ),
    PatchDefect(
        ("4.0.2", "4.1.2"),
        "can fail to load consumer groups during compaction (KAFKA-19862)",
        patch_conditions.may_have_consumer_groups,
    ),
    PatchDefect(
        ("4.0.2", "4.1.2"),
        "can fail to unload a group coordinator that moves (KAFKA-20115)",
        patch_conditions.may_have_groups,
        introduced_in=("4.0.1",),
    ),
    PatchDefect(("4.2.1",), "can break transactional producers during the restart (KAFKA-20322)"),
    PatchDefect(("4.2.1",), "can deadlock share groups (KAFKA-20505)", patch_conditions.may_have_share_groups),
    PatchDefect(
        ("4.2.1",),
        "can fail to load groups that became streams groups (KAFKA-20254)",
        patch_conditions.may_have_streams_groups,
        unfixed_in=("4.1",),
    ),
    PatchDefect(
        ("4.2.2", "4.3.1"),
        "can lose acknowledged offset commits after leader changes (KAFKA-20634)",
        patch_conditions.may_have_groups,
        unfixed_in=("4.0", "4.1"),
    ),
    PatchDefect(
        ("4.2.2", "4.3.1"),
        "lets groups mix protocols although migration is disabled (KAFKA-20640)",
        patch_conditions.may_forbid_group_migration,
        unfixed_in=("4.0", "4.1"),
    ),
    PatchDefect(
        ("4.2.2", "4.3.2"),
        "can corrupt large consumer groups that change protocol (KAFKA-20845)",
        patch_conditions.may_downgrade_groups,
        unfixed_in=("4.0", "4.1"),
        introduced_in=("4.0.2", "4.1.1"),
    ),
    PatchDefect(
        ("4.2.2", "4.3.2"),
        "can stop updating quota callbacks while brokers are fenced (KAFKA-20746)",
        patch_conditions.may_use_quota_callback,
        unfixed_in=("4.0", "4.1"),
        find_exposure=patch_exposure.find_quota_callbacks,
    ),
    PatchDefect(
        ("4.3.2",),
        "can delete tiered data too early after leader changes (KAFKA-20732)",
        patch_conditions.may_use_tiered_storage,
        unfixed_in=("3.9", "4.0", "4.1", "4.2"),
        find_exposure=patch_exposure.find_size_limited_tiered_topics,
    ),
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
        fix = _find_patch(defect.fixed_in, release)
        if fix is not None and defect.may_affect(situation):
            minimum = max(minimum, fix, key=release_number)
            reasons.append(f"{name_defective_patches(defect, release)} {defect.effect}")
    # The binaries of --kafka-home may belong to a release that was never tested.
    recommended = LAST_TESTED_PATCHES.get(release, minimum)
    return PatchChoice(recommended, minimum, tuple(reasons))


def name_defective_patches(defect: PatchDefect, release: str) -> str:
    """Name the patch releases of ``release`` that have the defect, as the subject of its effect."""
    first = _find_patch(defect.introduced_in, release) or f"{release}.0"
    fix = _find_patch(defect.fixed_in, release)
    if fix is None:
        return (
            f"Every known patch of Kafka {release}" if first == f"{release}.0" else f"Kafka {release} from {first} on"
        )
    fix_number = int(fix.rpartition(".")[2])
    last = f"{release}.{fix_number - 1}"
    return f"Kafka {first}" if first == last else f"Kafka {first} to {last}"


def _find_patch(versions: Iterable[str], release: str) -> str | None:
    return next((version for version in versions if release_of(version) == release), None)
