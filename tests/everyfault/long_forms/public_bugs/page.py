"""Writes ``docs/reference/public-bugs.md``."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence

from scripts.pages import render_table
from tests.everyfault.long_forms.delivery_page import format_case
from tests.everyfault.long_forms.public_bugs.accusations import Accusations, count_accusations
from tests.everyfault.long_forms.public_bugs.catalog import KNOWN_BUGS, UNSEEN_BUGS
from tests.everyfault.long_forms.public_bugs.plain_kafka.deployment import STALL_SECONDS
from tests.everyfault.long_forms.public_bugs.reproductions import MAX_ATTEMPTS
from tests.everyfault.long_forms.public_bugs.results import Result
from tests.everyfault.long_forms.public_bugs.trials import OPTIONS
from tests.everyfault.long_forms.services.runs import Run
from tests.support.clients.tables import replace_generated_text
from tests.support.paths import ROOT
from tests.support.releases import NEWEST

PAGE_PATH = ROOT / "docs/reference/public-bugs.md"

_BUG_TITLES = ("Report", "Bug in", "Trigger and cause", "On plain Kafka", "Result", "Repair", "Repaired variant")
_ACCUSATION_TITLES = ("Configurations", "`NAME` for `make long`", "Correct", "Accused")
_ACCUSATION_ROW = re.compile(r"^\|.*\| `([a-z-]+-test)` \| (\d+) \| (.*) \|$", re.MULTILINE)
_CONFIGURATIONS = {
    "delivery-test": "[Producers and relays](delivery.md#results-of-common-clients)",
    "services-test": "[Services on common frameworks](services.md#results-of-common-frameworks)",
    "dependencies-test": "Services with a database, an API or callers; some get only selected cases",
    "public-bugs-test": "The repaired variants above",
}

_TEXT = """\
- **Known bugs that are found: {known_score}.** These bugs were known when the cases were designed, so this figure is too optimistic.
- **Unseen bugs that are found: {unseen_score}.** No case was designed for them, so this figure says more about a bug of yours.{race_caveat}
- **Correct configurations that are accused: {accusation_score}.**

A bug counts as *found* if [`every-fault --instances 2`](services.md) reports a wrong default case because of the bug, and passes the repaired program. A configuration is *accused* if the program is correct, and `every-fault` does not pass it.
The samples are small, and not random.

Each bug has a small service that turns orders into invoices, in a faulty variant and a repaired variant.
In the tables, "On plain Kafka" says how many orders the faulty variant delivers when a script triggers the bug without `every-fault`. "Result" is the verdict of `every-fault` on the faulty variant.

## Unseen bugs

Language models searched public issue trackers for symptoms such as "messages lost" and "consumer stuck", without knowing the cases.
They kept the first bugs that they could reproduce. The list was fixed before `every-fault` ran on any of them.

{unseen_bugs}
## Known bugs

{known_bugs}
## Correct configurations

A configuration is accused if any of its runs has a wrong case, a risk that fails the trial, or no verdict. Other risks are no accusation.
Most of these programs were used to develop the verdicts, so expect more false accusations on other programs.
Two transactional relays hang because of client defects that reproduce without this project's code.
The table omits [the relay on confluent-kafka](../dev/upstream-defects.md#a-hang-in-confluent-kafka-216), which always hangs.
The table counts [the Java relay](../dev/upstream-defects.md#aborted-offsets-in-the-java-producer), which hangs in some runs, as not accused.

{accusations}
## Method

Language models read the reports, wrote the services and labelled the causes. A bug with a version is in that unmodified released package.
For the other bugs, our program imitates the reported mistake. The programs do not provoke their own bugs. Only a case, or the script on plain Kafka, can do that.

A bug is listed only if it reproduces, and has a repair. For that, a script applies the trigger to each variant on one or two plain Kafka {release} nodes,
and waits until no invoice has come for {stall_seconds} seconds. The faulty variant must lack invoices in one of {attempts} attempts, and the repaired variant must deliver all.

Each variant then has one trial, with 20 orders and `{options}`.
A bug is found if the faulty variant has a wrong case that the bug causes, and the repaired variant passes. A risk alone does not count as finding a bug.

`make long NAME=public-bugs-test` repeats both steps for `tests/everyfault/long_forms/public_bugs/catalog.py`.
It also counts the accusations in the runs that the other long tests have stored.
The further trials that a note mentions were separate runs, which the command does not repeat.
"""  # noqa: E501


def update_page(results: Sequence[Result]) -> None:
    """Replace the generated part of the page. A long form without stored runs keeps its row, since it takes hours."""
    known = [result for result in results if result.bug in KNOWN_BUGS]
    unseen = [result for result in results if result.bug in UNSEEN_BUGS]
    accusations = dict(_read_accusations())
    for form, count in count_accusations(results).items():
        if count is None:
            print(f"the row of {form} is unchanged, since a correct configuration lacks a stored run")
        else:
            accusations[form] = count
    accused_count = sum(len(count.accused_names) for count in accusations.values())
    correct_count = sum(count.correct_count for count in accusations.values())
    text = _TEXT.format(
        known_score=_format_score(known),
        unseen_score=_format_score(unseen),
        race_caveat="".join(map(_format_race_caveat, unseen)),
        accusation_score=f"{accused_count} of {correct_count}",
        known_bugs=_format_bugs(known),
        unseen_bugs=_format_bugs(unseen),
        accusations=_format_accusations(accusations),
        release=NEWEST,
        stall_seconds=STALL_SECONDS,
        attempts=MAX_ATTEMPTS,
        options=" ".join(OPTIONS),
    )
    replace_generated_text(PAGE_PATH, "public-bugs-test", text)


def _format_score(results: Sequence[Result]) -> str:
    return f"{sum(result.is_found for result in results)} of {len(results)}"


def _format_race_caveat(result: Result) -> str:
    if result.is_found and result.review.is_race:
        return f" The figure includes {result.bug.name}, a race that some trials miss."
    return ""


def _format_bugs(results: Sequence[Result]) -> str:
    table = render_table(_BUG_TITLES, map(_format_row, results))
    notes = "".join(f"- **{result.bug.name}:** {result.review.note}\n" for result in results if result.review.note)
    return f"{table}\n{notes}" if notes else table


def _format_row(result: Result) -> Sequence[str]:
    bug = result.bug
    library = bug.faulty.program.framework
    return (
        f"[{bug.name}]({bug.url})",
        f"{library.name} {library.version}" if bug.kind == "package" else f"our program, on {library.name}",
        f"{bug.trigger}. {bug.cause}.",
        f"delivers {result.faulty.delivery}",
        f"{'**found**' if result.is_found else 'missed'}: {_format_run(result.faulty.run)}",
        bug.repair,
        _format_run(result.repaired.run),
    )


def _format_run(run: Run) -> str:
    if not run.has_verdict:
        return "no verdict"
    wrong_cases = ", ".join(f"{case['outcome']} at `{format_case(case)}`" for case in run.wrong_cases)
    risks = [f"risk `{code}`" for code in run.risk_codes]
    return "; ".join([wrong_cases or f"none of {len(run.cases)} wrong", *risks])


def _format_accusations(accusations: Mapping[str, Accusations]) -> str:
    rows = []
    for form, configurations in _CONFIGURATIONS.items():
        if count := accusations.get(form):
            names = ", ".join(f"`{name}`" for name in count.accused_names)
            rows.append((configurations, f"`{form}`", str(count.correct_count), names or "none"))
        else:
            rows.append((configurations, f"`{form}`", "not run", ""))
    return render_table(_ACCUSATION_TITLES, rows)


def _read_accusations() -> Mapping[str, Accusations]:
    rows = _ACCUSATION_ROW.findall(PAGE_PATH.read_text("utf-8"))
    return {form: Accusations(int(count), re.findall(r"`(.+?)`", names)) for form, count, names in rows}
