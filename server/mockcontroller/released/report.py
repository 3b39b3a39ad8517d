"""The class that earlier kafkaproto releases had in ``upgrade.report``."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from kafkaupgrade.assessment import assess
from kafkaupgrade.checks.blocker_report import Blocker
from kafkaupgrade.rendering import finding_items, headlines, report
from kafkaupgrade.rendering.json_report import list_obstacles, validate_target
from kafkaupgrade.text.document import Section
from mockcontroller.released.cluster import Upgrade
from mockcontroller.released.prediction import list_overridable_obstacles, render_prediction_json


class UpgradeReport:
    """The blockers and warnings of an upgrade and, if ``plan`` is true, its steps.

    ``blocked`` is true if Kafka would reject the upgrade now, or if a node would not survive it. ``steps`` is ``None``
    without ``plan``.
    """

    def __init__(self, upgrade: Upgrade, *, plan: bool) -> None:
        assessment = assess(upgrade.situation)
        if not plan:
            assessment = replace(assessment, steps=None)
        self._assessment = assessment

        obstacles = list_obstacles(assessment, validate_target(upgrade.situation))
        self.blocked = bool(assessment.blockers)
        self.obstacles = tuple(obstacle for obstacle in obstacles if isinstance(obstacle, Blocker))
        self.warnings = [finding_items.describe_finding(finding) for finding in assessment.warnings]
        self.unchecked = finding_items.list_not_checked(assessment)
        self.steps = None if assessment.steps is None else list(assessment.steps)

    @property
    def verdict(self) -> str:
        """The first line of the report."""
        return headlines.describe_verdict(self._assessment)

    def sections(self) -> list[Section]:
        """Return the sections that follow the verdict and the cluster id."""
        return report.build_sections(self._assessment)

    def lines(self) -> Iterator[str]:
        """Return the report as lines of text."""
        return report.iter_text_lines(self._assessment)

    def markdown(self) -> Iterator[str]:
        """Return the report as lines of Markdown."""
        return report.iter_markdown_lines(self._assessment)

    def as_json(self) -> dict[str, Any]:
        """Return the report as the JSON object of ``explain-upgrade``."""
        return render_prediction_json(self._assessment)

    def format_obstacles(self) -> list[Mapping[str, Any]]:
        """Return only the ``obstacles`` of `as_json`, without planning any steps."""
        return list_overridable_obstacles(self._assessment.situation)
