"""Checks that the default cases of ``every-fault --real-brokers`` find released defects of three client libraries.

Each program runs with a release that has the defect, and with a present one. This fails if a defect is not found, if
any other case is wrong, or if a risk fails the trial of a present release.
"""

from __future__ import annotations

import argparse
import json
from collections.abc import Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any, NamedTuple

from everyfault.cases.points import NO_FAULT
from tests.everyfault.long_forms.applications import FRANZ_GO, SARAMA, Application, Library, install_applications
from tests.everyfault.long_forms.delivery import run_application
from tests.everyfault.long_forms.risks import describe_failing_risks, list_failing_risks
from tests.everyfault.long_forms.runs import format_case
from tests.everyfault.long_forms.selection import add_directory_option, parse_selection
from tests.support.clients.installation import read_pinned_version

_GO_MANIFEST = "go/defects.mod"
OLD_FRANZ_GO = Library("franz-go", read_pinned_version("twmb/franz-go", "Go", _GO_MANIFEST), "Go", _GO_MANIFEST)
OLD_SARAMA = Library("sarama", read_pinned_version("IBM/sarama", "Go", _GO_MANIFEST), "Go", _GO_MANIFEST)
PLATFORMATIC = Library("@platformatic/kafka", "2.15.0", "Node")
OLD_PLATFORMATIC = PLATFORMATIC._replace(version="2.2.3")


class Defect(NamedTuple):
    """A defect of an old release, and the cases that show it. Cases are given as shell patterns of their names."""

    application: Application
    """The program with the present release."""
    old_client: Library
    revealing_cases: str
    """With the old release, at least one of them must be wrong. With the present one, all must trigger."""
    outcomes: Mapping[str, str]
    """All cases that may be wrong with the old release, and their outcome then."""
    options: Sequence[str] = ()

    @property
    def old_application(self) -> Application:
        """The program with the old release."""
        return self.application._replace(name=f"{self.application.name}-old", client=self.old_client)


DEFECTS = (
    # It commits records that are only polled: periodically, and when it is closed after an error.
    Defect(
        Application("franz-go-auto-commit", FRANZ_GO, "relay", "franz-auto-commit-relay", "default",
                    "defaults", exactly_once=False),
        OLD_FRANZ_GO, revealing_cases="crash=before@Produce#1",
        outcomes={
            "*@Produce#*": "lost",
            "drop=*@InitProducerId#*": "lost",
            # A second defect: a Fetch omits each partition whose offset is unchanged, even if the broker has created
            # no fetch session. The option turns the sessions off.
            "error=NOT_LEADER_OR_FOLLOWER@Fetch#*": "hung",
        },
        options=["--real-broker-property", "max.incremental.fetch.session.cache.slots=0"],
    ),
    # Concurrent sends get the same sequence number, so the broker acknowledges the later ones as retries.
    Defect(
        Application("platformatic-concurrent", PLATFORMATIC, "producer", "platformatic_producer.mjs", "idempotent",
                    "`idempotent: true`", exactly_once=True),
        OLD_PLATFORMATIC, revealing_cases="no-fault@*", outcomes={"no-fault@*": "lost"},
    ),
    # It sends further batches before it has handled an error, so they overtake the retry.
    Defect(
        Application("sarama-async", SARAMA, "producer", "sarama-async-producer", "ordered",
                    "`RequiredAcks=WaitForAll`, `MaxOpenRequests=1`, `Flush.MaxMessages=1`", exactly_once=False),
        OLD_SARAMA, revealing_cases="error=NOT_LEADER_OR_FOLLOWER@*", outcomes={"*@Produce#*": "reordered"},
        options=["--ordered"],
    ),
)  # fmt: skip


def list_surprises(defect: Defect, application: Application, report: dict[str, Any]) -> Iterator[str]:
    """Yield a line for each way in which a JSON report differs from what the application's release should get."""
    has_defect = application.client == defect.old_client
    revealing_cases = [case for case in report["cases"] if _matches(case, defect.revealing_cases)]
    if has_defect and all(case["right"] for case in revealing_cases):
        yield f"the defect was not found: no case {defect.revealing_cases} is wrong"
    # A report lists the runs without faults only if they are wrong.
    has_run = bool(revealing_cases) or defect.revealing_cases.startswith(NO_FAULT)
    has_triggered = has_run and all(case["delivery"]["triggered"] for case in revealing_cases)
    if not has_defect and not has_triggered:
        yield f"{defect.revealing_cases} did not trigger, so the pass says nothing about the defect"
    if not has_defect:
        yield from describe_failing_risks(list_failing_risks(report))

    outcomes = defect.outcomes if has_defect else {}
    for case in report["cases"]:
        known_outcomes = {outcome for pattern, outcome in outcomes.items() if _matches(case, pattern)}
        if not case["right"] and case["outcome"] not in known_outcomes:
            yield f"{format_case(case)} is {case['outcome']}, which no known defect explains"


def _matches(case: dict[str, Any], pattern: str) -> bool:
    return fnmatchcase(format_case(case), pattern)


def _format_result(application: Application, report: dict[str, Any], seconds: float) -> str:
    outcomes = sorted({case["outcome"] for case in report["cases"] if not case["right"]})
    verdict = f"{report['wrong']} of {len(report['cases'])} wrong"
    if outcomes:
        verdict += f" ({', '.join(outcomes)})"
    return f"{application.name} {application.client.version}: {verdict}, in {seconds:.0f} s"


def main() -> None:
    """Run the selected applications, and keep their JSON reports in the directory."""
    defects = {
        application: defect for defect in DEFECTS for application in (defect.old_application, defect.application)
    }
    parser = argparse.ArgumentParser(prog="python -m tests.everyfault.long_forms.client_defects", description=__doc__)
    add_directory_option(parser, Path("build/client-defects"))
    options, applications = parse_selection(parser, list(defects))
    directory = options.directory
    install_applications(directory, applications)

    surprises = []
    for application in applications:
        defect = defects[application]
        run = run_application(application, directory, *defect.options)
        (directory / f"{application.name}.json").write_text(json.dumps(run.report), "utf-8")
        if not run.has_verdict:
            surprises.append(f"{application.name}: no verdict, with exit code {run.exit_code}")
            continue
        print(_format_result(application, run.report, run.seconds), flush=True)
        surprises += [f"{application.name}: {line}" for line in list_surprises(defect, application, run.report)]
    if surprises:
        raise SystemExit("\n".join(surprises))


if __name__ == "__main__":
    main()
