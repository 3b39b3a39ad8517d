"""The released class of ``upgrade.report``."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from mockcontroller.upgrade import rendering
from mockcontroller.upgrade.assessment import assess
from mockcontroller.upgrade.blockers import Blocker
from mockcontroller.upgrade.document import Section
from mockcontroller.upgrade.json_report import list_obstacles, validate_target
from mockcontroller.upgrade.released.cluster import Upgrade
from mockcontroller.upgrade.released.prediction import list_overridable_obstacles, render_prediction_json


class UpgradeReport:
    """``blocked`` means that Kafka would reject the upgrade now, or that a node would not survive it."""

    def __init__(self, upgrade: Upgrade, *, plan: bool) -> None:
        assessment = assess(upgrade.situation)
        self._assessment = assessment if plan else replace(assessment, steps=None)
        obstacles = list_obstacles(assessment, validate_target(upgrade.situation))
        self.blocked = bool(assessment.blockers)
        self.obstacles = tuple(obstacle for obstacle in obstacles if isinstance(obstacle, Blocker))
        self.warnings = [rendering.describe_finding(finding) for finding in assessment.warnings]
        self.unchecked = rendering.list_not_checked(assessment)
        self.steps = list(assessment.steps or ()) if plan else None

    @property
    def verdict(self) -> str:
        return rendering.describe_verdict(self._assessment)

    def sections(self) -> list[Section]:
        """Everything after the verdict and the cluster id."""
        return rendering.build_sections(self._assessment)

    def lines(self) -> Iterator[str]:
        return rendering.iter_text_lines(self._assessment)

    def markdown(self) -> Iterator[str]:
        return rendering.iter_markdown_lines(self._assessment)

    def as_json(self) -> dict[str, Any]:
        return render_prediction_json(self._assessment)

    def format_obstacles(self) -> list[Mapping[str, Any]]:
        """The ``obstacles`` of `as_json`, without planning its steps."""
        return list_overridable_obstacles(self._assessment.situation)
