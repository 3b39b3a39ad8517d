"""Generates the section on correct configurations of ``docs/reference/public-bugs.md``."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence

from scripts.pages import render_table
from tests.everyfault.long_forms import delivery
from tests.everyfault.long_forms.dependencies import checks as dependencies
from tests.everyfault.long_forms.page_text import NOT_RUN, format_failure, format_names, link_results
from tests.everyfault.long_forms.public_bugs import trials as public_bugs
from tests.everyfault.long_forms.public_bugs.accusations import Accusations
from tests.everyfault.long_forms.results import Trial, load_results
from tests.everyfault.long_forms.services import checks as services

_TITLES = (
    "Configurations",
    "File of results",
    "Correct",
    "Accused",
    "Need `--accept-risk`",
    "With a risk",
    "Only selected cases",
)
_DEFECT_TITLES = ("Program", "Client", "Hangs", "In its stored trials")
_CONFIGURATIONS = {
    delivery.FORM_NAME: "[Producers and relays](delivery.md#results-of-common-clients)",
    services.FORM_NAME: "[Services on common frameworks](services.md#results-of-common-frameworks)",
    dependencies.FORM_NAME: "Services with a database, an API or callers, from `make long NAME=dependencies-test`",
    public_bugs.FORM_NAME: "The repaired variants above",
}

_TEXT = """\
Most of these programs were used to develop the verdicts, so expect more false accusations on other programs.

{table}
The configurations that need `--accept-risk` are counted apart, since the trial fails without that option, and what it reports is true.
Either they keep their framework's default of starting at the latest offset and have skipped inputs, or they write to a file that no fault can reach.

These are the [risks](delivery.md#what-should-i-do-about-a-risk), each with the number of correct configurations that get it: {risks}.

A configuration with "only selected cases" ran just the cases that it was written to test, so its pass says nothing about the other default cases.
Only the repaired variants ran all default cases of `--instances 2`. Of the other configurations, only [some services on frameworks](services.md#results-of-common-frameworks) had a second instance, and none ran `group-churn`.

### Programs with a defective client

These programs use their client correctly, but hang through a defect of that client. Each link has a reproduction without this project's code.
Their hangs are real, so the figures count these programs neither as correct nor as accused.

{defects}"""  # noqa: E501


def format_figures(accusations: Mapping[str, Accusations]) -> str:
    """Return the item of the page's first list."""
    forms = accusations.values()
    text = (
        "- **Correct configurations that are accused:"
        f" {sum(len(form.accused) for form in forms)} of {sum(len(form.judged) for form in forms)}.**"
        f" Of the same configurations, {sum(len(form.with_risk) for form in forms)} get a risk,"
        f" and {sum(len(form.with_selected_cases) for form in forms)} ran only selected cases."
        f" Of those with a risk, {sum(len(form.with_accepted_risk) for form in forms)} pass only with `--accept-risk`."
    )
    if missing_count := sum(len(form.not_run) for form in forms):
        text += f" The figure lacks {missing_count} of the correct configurations, whose trials have not run."
    return f"{text} The figure omits [programs with a defective client](#programs-with-a-defective-client)."


def render_section(accusations: Mapping[str, Accusations]) -> str:
    """Return the text below the section's heading."""
    risk_counts = sum((form.risk_counts for form in accusations.values()), Counter())
    results = load_results(delivery.FORM_NAME)
    defect_rows = [_format_defect_row(name, results.get(name, ())) for name in delivery.CLIENT_DEFECTS]
    return _TEXT.format(
        table=render_table(_TITLES, [_format_row(name, form) for name, form in accusations.items()]),
        risks=", ".join(f"`{code}` ({count})" for code, count in sorted(risk_counts.items())) or "none",
        defects=render_table(_DEFECT_TITLES, defect_rows),
    )


def _format_row(form_name: str, form: Accusations) -> Sequence[str]:
    return (
        _CONFIGURATIONS[form_name],
        link_results(form_name),
        f"{len(form.judged)}, and {len(form.not_run)} {NOT_RUN}" if form.not_run else str(len(form.judged)),
        format_names(form.accused) or "none",
        str(len(form.with_accepted_risk)),
        str(len(form.with_risk)),
        str(len(form.with_selected_cases)),
    )


def _format_defect_row(name: str, trials: Sequence[Trial]) -> Sequence[str]:
    defect = delivery.CLIENT_DEFECTS[name]
    frequency = "in some trials" if defect.racing_cases else "in each trial"
    hangs = f"[{frequency}](../dev/upstream-defects.md#{defect.section})"
    if not trials:
        return f"`{name}`", "", hangs, NOT_RUN
    return f"`{name}`", trials[0].library, hangs, format_failure(trials) or "passes"
