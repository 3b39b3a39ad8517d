"""The rule about defects that no patch release of the target fixes.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaupgrade.checks.findings import Finding, Severity, rule
from kafkaupgrade.checks.patch_exposure import Exposure
from kafkaupgrade.checks.patches import PATCH_DEFECTS, PatchDefect, name_defective_patches
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown


@rule(source="The sources and classes of 3.9.0 to 4.4.0")
def patch_has_known_fixes(situation: Situation) -> Iterator[Finding]:
    """A rolling restart fences each broker and moves each leader, which triggers defects that some releases keep."""
    release = situation.goal.release
    for defect in PATCH_DEFECTS:
        if release is not None and _lacks_fix(situation, defect):
            exposure = _find_exposure(situation, defect)
            if exposure is not None:
                yield _warn(defect, release, exposure)


def _lacks_fix(situation: Situation, defect: PatchDefect) -> bool:
    """Return whether the target lacks the fix, unless all brokers already run a later release."""
    if situation.goal.release not in defect.unfixed_in:
        return False
    releases = [situation.get_next_release(member) for member in situation.broker_members]
    return not releases or any(isinstance(release, Unknown) or release in defect.unfixed_in for release in releases)


def _find_exposure(situation: Situation, defect: PatchDefect) -> Exposure | None:
    if defect.find_exposure is not None:
        return defect.find_exposure(situation)
    return Exposure() if defect.may_affect(situation) else None


def _warn(defect: PatchDefect, release: str, exposure: Exposure) -> Finding:
    text = f"{name_defective_patches(defect, release)} {defect.effect}."
    if exposure.subject:
        text += f" That may affect {exposure.subject}."
    advice = f"upgrade to {defect.fixed_in[0]} instead"
    if exposure.workaround:
        advice += f", or {exposure.workaround}"
    return Finding(
        Severity.WARNING,
        text,
        Advice.of(advice),
        node_ids=exposure.node_ids,
        topics=exposure.topics,
        is_choice=exposure.is_choice,
    )
