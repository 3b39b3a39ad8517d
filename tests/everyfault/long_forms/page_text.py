"""The texts that the pages of results share."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from kafkaproto.common.wording import pluralize
from tests.everyfault.long_forms.results import Results, Trial, locate_results

NOT_RUN = "not run"
NO_VERDICT = "no verdict"


def format_failure(trials: Sequence[Trial]) -> str:
    """Name the outcomes of the wrong cases, or else the failing risks. The text is empty if all trials pass."""
    if not all(trial.has_verdict for trial in trials):
        return NO_VERDICT
    outcomes = {outcome for trial in trials for outcome in trial.wrong}
    risks = {f"risk `{code}`" for trial in trials for code in trial.failing_risks}
    return ", ".join(f"**{text}**" for text in sorted(outcomes or risks))


def format_names(names: Iterable[str]) -> str:
    """Return the names as code, with commas between them."""
    return ", ".join(f"`{name}`" for name in names)


def link_results(form_name: str) -> str:
    """Return a link from a page in ``docs/reference`` to a long form's file of results."""
    name = locate_results(form_name).name
    return f"[{name}](../results/{name})"


def describe_source(form_name: str, results: Results) -> str:
    """Return a sentence with a form's file of results, and the commits and the machine of its trials."""
    trials = [trial for entry_trials in results.values() for trial in entry_trials]
    if not trials:
        return "No trial has run."
    commits = sorted({trial.commit for trial in trials})
    cores = " or ".join(map(str, sorted({trial.cores for trial in trials})))
    releases = " or ".join(sorted({trial.kafka for trial in trials}))
    return (
        f"{link_results(form_name)} has a row for each trial. The trials ran with Kafka {releases} on {cores} cores,"
        f" at the {pluralize('commit', len(commits))} {', '.join(commits)}."
    )
