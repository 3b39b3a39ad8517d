"""Generates ``docs/reference/public-bugs.md`` from the stored trials."""

from __future__ import annotations

from collections.abc import Sequence

from scripts.pages import render_table
from tests.everyfault.long_forms.page_text import NO_VERDICT, NOT_RUN, describe_source
from tests.everyfault.long_forms.public_bugs import accusations_page
from tests.everyfault.long_forms.public_bugs.accusations import CORRECT_ENTRIES, count_accusations
from tests.everyfault.long_forms.public_bugs.catalog import KNOWN_BUGS, UNSEEN_BUGS, Bug
from tests.everyfault.long_forms.public_bugs.plain_kafka.deployment import STALL_SECONDS, Delivery
from tests.everyfault.long_forms.public_bugs.reproductions import MAX_ATTEMPTS
from tests.everyfault.long_forms.public_bugs.results import is_found
from tests.everyfault.long_forms.public_bugs.reviews import get_review
from tests.everyfault.long_forms.public_bugs.trials import FORM_NAME, OPTIONS
from tests.everyfault.long_forms.results import Results, Trial, load_results

_TITLES = ("Report", "Bug in", "Trigger and cause", "On plain Kafka", "Result", "Repair")

_TEXT = """\
- **Known bugs that are found: {known_score}.** These bugs were known when the cases were designed, so this figure is too optimistic.{known_caveats}
- **Unseen bugs that are found: {unseen_score}.** No case was designed for them, so this figure says more about a bug of yours.{unseen_caveats}
{accusation_figures}

A bug counts as *found* if [`every-fault --instances 2 --invent-records`](services.md) reports a wrong default case because of the bug, and passes the repaired program. A risk alone does not count.
A correct configuration is *accused* if any of its trials has a wrong case, no verdict, or a risk that fails the trial, apart from [two accepted risks](#correct-configurations).
The samples are small, and not random.

Each bug has a small service that turns orders into invoices, in a faulty variant and a repaired variant.
In the tables, "On plain Kafka" says how many orders the faulty variant delivers when a script triggers the bug without `every-fault`. "Result" is the verdict of `every-fault` on the faulty variant.

## Unseen bugs

Language models searched public issue trackers for symptoms such as "messages lost" and "consumer stuck", mostly with the name of a package.
They had read neither the cases nor this manual, but had seen the list of known bugs and the names of two faults, which reject writes.
They kept the first bugs that they could reproduce. The list was fixed before `every-fault` ran on any of them.

{unseen_bugs}
## Known bugs

{known_bugs}
## Correct configurations

{accusations}
## Method

Language models read the reports, wrote the services and labelled the causes. A bug with a version is in that unmodified released package.
For the other bugs, our program imitates the reported mistake. The programs do not provoke their own bugs. Only a case, or the script on plain Kafka, can do that.

A bug is listed only if it reproduces, and has a repair. For that, a script applies the trigger to each variant on one or two plain Kafka nodes,
and waits until no invoice has come for {stall_seconds} seconds. The faulty variant must lack invoices in one of {attempts} attempts, and the repaired variant must deliver all.

Each variant then has one trial, with 20 orders and `{options}`.
The trials of all services on this page were allowed to invent records, as with `--invent-records`.

`make long NAME=public-bugs-test` repeats both steps for `tests/everyfault/long_forms/public_bugs/catalog.py`.
{source}
"""  # noqa: E501


def render_results() -> str:
    """Return the generated part of the page."""
    results = load_results(FORM_NAME)
    accusations = {name: count_accusations(name, load_results(name)) for name in CORRECT_ENTRIES}
    return _TEXT.format(
        known_score=_format_score(KNOWN_BUGS, results),
        known_caveats=_format_caveats(KNOWN_BUGS, results),
        unseen_score=_format_score(UNSEEN_BUGS, results),
        unseen_caveats=_format_caveats(UNSEEN_BUGS, results),
        accusation_figures=accusations_page.format_figures(accusations),
        known_bugs=_format_bugs(KNOWN_BUGS, results),
        unseen_bugs=_format_bugs(UNSEEN_BUGS, results),
        accusations=accusations_page.render_section(accusations),
        stall_seconds=STALL_SECONDS,
        attempts=MAX_ATTEMPTS,
        options=" ".join(OPTIONS),
        source=describe_source(FORM_NAME, results),
    )


def _get_trials(bug: Bug, results: Results) -> tuple[Trial, Trial] | None:
    """Return the trials of the faulty and the repaired variant, or None unless both have run."""
    faulty, repaired = (results.get(service.name) for service in bug.services)
    return (faulty[0], repaired[0]) if faulty and repaired else None


def _list_found_bugs(bugs: Sequence[Bug], results: Results) -> list[Bug]:
    return [bug for bug in bugs if (trials := _get_trials(bug, results)) and is_found(bug, *trials)]


def _format_score(bugs: Sequence[Bug], results: Results) -> str:
    judged_count = sum(_get_trials(bug, results) is not None for bug in bugs)
    return f"{len(_list_found_bugs(bugs, results))} of {judged_count}"


def _format_caveats(bugs: Sequence[Bug], results: Results) -> str:
    text = ""
    if races := [bug.name for bug in _list_found_bugs(bugs, results) if get_review(bug.name).is_race]:
        text += f" The figure includes races, which another trial may miss: {', '.join(races)}."
    if missing_count := sum(_get_trials(bug, results) is None for bug in bugs):
        text += f" The figure lacks {missing_count} of these bugs, whose trials have not run."
    return text


def _format_bugs(bugs: Sequence[Bug], results: Results) -> str:
    table = render_table(_TITLES, [_format_row(bug, _get_trials(bug, results)) for bug in bugs])
    notes = "".join(f"- **{bug.name}:** {note}\n" for bug in bugs if (note := get_review(bug.name).note))
    return f"{table}\n{notes}" if notes else table


def _format_row(bug: Bug, trials: tuple[Trial, Trial] | None) -> Sequence[str]:
    report, description = f"[{bug.name}]({bug.url})", f"{bug.trigger}. {bug.cause}."
    if trials is None:
        return report, bug.faulty.program.framework.name, description, "", NOT_RUN, bug.repair
    faulty, repaired = trials
    return (
        report,
        faulty.library if bug.kind == "package" else f"our program, on {bug.faulty.program.framework.name}",
        description,
        f"delivers {Delivery(*faulty.plain_kafka)}",
        f"{'**found**' if is_found(bug, faulty, repaired) else 'missed'}: {_format_trial(faulty)}",
        bug.repair,
    )


def _format_trial(trial: Trial) -> str:
    if not trial.has_verdict:
        return NO_VERDICT
    wrong_cases = ", ".join(f"{outcome} at `{name}`" for name, outcome in trial.wrong_cases)
    risks = [f"risk `{code}`" for code in trial.risks]
    return "; ".join([wrong_cases or f"none of {trial.case_count} wrong", *risks])
