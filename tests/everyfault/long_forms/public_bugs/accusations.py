"""Counts what ``every-fault`` has said about the correct configurations of the long forms."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from tests.everyfault.long_forms import delivery
from tests.everyfault.long_forms.dependencies import checks as dependencies
from tests.everyfault.long_forms.dependencies.catalog import SCENARIOS
from tests.everyfault.long_forms.public_bugs import trials as public_bugs
from tests.everyfault.long_forms.public_bugs.catalog import BUGS
from tests.everyfault.long_forms.results import Results
from tests.everyfault.long_forms.services import checks as services
from tests.everyfault.long_forms.services.catalog import SERVICES

CORRECT_ENTRIES: Mapping[str, Sequence[str]] = {
    delivery.FORM_NAME: [application.name for application in delivery.CORRECT_APPLICATIONS],
    services.FORM_NAME: [service.name for service in SERVICES if not service.lossy_cases],
    dependencies.FORM_NAME: [scenario.name for scenario in SCENARIOS if not scenario.service.lossy_cases],
    public_bugs.FORM_NAME: [service.name for bug in BUGS for service in bug.services if not bug.affects(service)],
}
"""The names of each long form's correct configurations."""


class Accusations(NamedTuple):
    """The correct configurations of a long form, by what their trials have shown."""

    judged: Sequence[str]
    not_run: Sequence[str]
    accused: Sequence[str]
    with_accepted_risk: Sequence[str]
    """Those that pass only with ``--accept-risk``."""
    with_risk: Sequence[str]
    with_selected_cases: Sequence[str]
    """Those that had no trial with all default cases."""
    risk_counts: Counter[str]
    """The number of configurations with each risk."""


def count_accusations(form_name: str, results: Results) -> Accusations:
    """Sort the correct configurations of a long form by their trials."""
    names = CORRECT_ENTRIES[form_name]
    judged = [name for name in names if name in results]
    risks = {name: {code for trial in results[name] for code in trial.risks} for name in judged}
    return Accusations(
        judged,
        not_run=[name for name in names if name not in results],
        accused=[name for name in judged if not all(trial.passes for trial in results[name])],
        with_accepted_risk=[name for name in judged if any(trial.accepted_risks for trial in results[name])],
        with_risk=[name for name in judged if risks[name]],
        with_selected_cases=[name for name in judged if all(trial.faults for trial in results[name])],
        risk_counts=Counter(code for codes in risks.values() for code in codes),
    )
