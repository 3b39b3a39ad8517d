"""The long forms: the programs that publish results, or that take so long that they must be able to resume."""

from __future__ import annotations

from dataclasses import dataclass

from scripts.long_forms.needs import GO, KAFKA, MARIADB, NODE, NODE_20_19, POSTGRES, PYTHON_3_11, Need, require_program


@dataclass(frozen=True, kw_only=True)
class Form:
    """A program that gets the words of ``ENTRIES`` as its arguments."""

    name: str
    summary: str
    module: str
    needs: tuple[Need, ...] = ()
    duration: str = ""
    """How long it takes on two cores, without ``ENTRIES``."""
    after_interruption: str = "repeat the command to resume"
    is_timed: bool = False
    """Whether it judges or publishes times, which other work on the machine would distort."""
    page: str | None = None
    """The page of the docs that shows its results."""
    results: str | None = None
    """A committed file that it rewrites instead of the page. ``make generate`` writes the page from that file."""


_STARTS_OVER = "the next run starts over"
_ALL_CLIENTS = (*KAFKA, GO, *NODE, require_program("cargo"))

FORMS = (
    Form(
        name="clients-test",
        summary="clients in five languages at the mock",
        module="tests.mock.clients",
        needs=_ALL_CLIENTS,
        duration="a quarter of an hour",
        after_interruption=_STARTS_OVER,
        page="docs/reference/clients.md",
    ),
    Form(
        name="operator-test",
        summary="the times of the example operator's tests on the mock and on real nodes; ENTRIES takes releases",
        module="tests.interop.operator_times",
        needs=KAFKA,
        duration="half an hour",
        after_interruption=_STARTS_OVER,
        is_timed=True,
    ),
    Form(
        name="upgrade-test",
        summary="upgrade real clusters by the plan of kafka-upgrade; ENTRIES takes cases, --resume or --jobs 2",
        module="tests.upgrade.real_clusters",
        needs=(*KAFKA, GO, require_program("dumpcap")),
        duration="three hours with --jobs 2",
        after_interruption="add --resume to ENTRIES, or the next run deletes the results so far",
    ),
    Form(
        name="failure-points",
        summary="how admin clients handle every fault",
        module="tests.everyfault.long_forms.failure_points",
        needs=_ALL_CLIENTS,
        duration="20 minutes",
        after_interruption=_STARTS_OVER,
        page="docs/dev/client-fault-results.md",
    ),
    Form(
        name="delivery-test",
        summary="the verdicts on 16 producers and relays",
        module="tests.everyfault.long_forms.delivery",
        needs=(*KAFKA, GO),
        duration="half an hour",
        is_timed=True,
        page="docs/reference/delivery.md",
        results="docs/results/delivery.jsonl",
    ),
    Form(
        name="relay-test",
        summary="all default cases on a correct relay, also on a busy machine, and on the defect of each situation",
        module="tests.everyfault.long_forms.correct_relay",
        needs=KAFKA,
        duration="an hour and a quarter",
    ),
    Form(
        name="services-test",
        summary="the verdicts on services; ENTRIES also takes options, as --runs 3",
        module="tests.everyfault.long_forms.services",
        needs=(*KAFKA, GO, *NODE, require_program("sqlite3")),
        duration="three and a half hours",
        is_timed=True,
        page="docs/reference/services.md",
        results="docs/results/services.jsonl",
    ),
    Form(
        name="dependencies-test",
        summary="the verdicts on services with a database, an API or callers; ENTRIES also takes options",
        module="tests.everyfault.long_forms.dependencies",
        needs=(*KAFKA, GO, POSTGRES, MARIADB, require_program("curl")),
        duration="three hours",
        is_timed=True,
        page="docs/reference/public-bugs.md",
        results="docs/results/dependencies.jsonl",
    ),
    Form(
        name="public-bugs-test",
        summary="how many public bugs the default cases find, after a reproduction of each on plain Kafka",
        module="tests.everyfault.long_forms.public_bugs",
        needs=(*KAFKA, GO, *NODE, NODE_20_19, PYTHON_3_11, MARIADB),
        duration="four hours",
        is_timed=True,
        page="docs/reference/public-bugs.md",
        results="docs/results/public-bugs.jsonl",
    ),
)

GENERATED_FILES = [path for form in FORMS for path in (form.page, form.results) if path]
"""The files with the results of long forms. They are no part of the code, or a run would outdate itself."""
