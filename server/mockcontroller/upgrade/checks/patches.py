"""Chooses the patch release to install."""

from __future__ import annotations

from typing import NamedTuple

from kafkaproto.protocol.releases import REGISTERING_RELEASES, get_measured_version
from mockcontroller.decisions.release_changes import LOWEST_PATCHES
from mockcontroller.upgrade.facts.situation import Situation


class PatchChoice(NamedTuple):
    """The patch releases of one minor release that suit a cluster."""

    recommended: str
    """The last patch release that this project has run."""
    minimum: str
    """The lowest patch release without a known defect for the cluster."""
    reasons: tuple[str, ...] = ()
    """The defects that exclude the earlier patch releases, each as a sentence without a full stop."""


def choose_patch(situation: Situation, release: str) -> PatchChoice:
    """Choose among the patch releases of ``release``."""
    lowest = LOWEST_PATCHES.get(release)
    minimum = f"{release}.0" if lowest is None else lowest.version
    recommended = get_measured_version(release) if release in REGISTERING_RELEASES else minimum
    return PatchChoice(recommended, minimum, () if lowest is None else (lowest.reason,))
