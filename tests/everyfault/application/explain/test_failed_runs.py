"""The error of a failed run without faults has its cause in the first line, and the application's output below it."""

import pytest

from everyfault.application.explain.baseline_checks import check_baseline
from everyfault.application.explain.failed_runs import check_run
from everyfault.application.model.attempts import ServiceStop, StopReason
from everyfault.application.model.settings import DeliverySettings
from everyfault.cases.errors import BaselineFailedError
from tests.everyfault.application.runs import build_attempt, build_baseline, build_run

ADDRESS = "127.0.0.1:9092"
MISSING_MODULE = "ModuleNotFoundError: No module named 'confluent_kafka'"
FAILED = build_attempt("Fetch", exit_code=1)


def explain(attempt, *, input_file=None, **fields):
    with pytest.raises(BaselineFailedError) as raised:
        check_run(build_run("", attempt, **fields), DeliverySettings(input=input_file), ADDRESS)
    return str(raised.value).splitlines()


def test_missing_module_is_not_blamed_on_the_address_or_the_timeout():
    output = f"Traceback (most recent call last):\n    import confluent_kafka\n{MISSING_MODULE}\n"

    assert explain(build_attempt(exit_code=1, output=output)) == [
        f"without any fault it exits with 1 before any request; it printed: {MISSING_MODULE}",
        "its output:",
        "  Traceback (most recent call last):",
        "      import confluent_kafka",
        f"  {MISSING_MODULE}",
    ]


def test_output_keeps_its_lines_and_loses_its_control_characters():
    lines = explain(build_attempt("Fetch", exit_code=1, output="banner\r\n\x1b[?25lstopping\x9b\n"))

    assert lines == ["without any fault it exits with 1", "its output:", "  banner", "  stopping"]


@pytest.mark.parametrize(
    ("error", "rest"),
    [
        ('Exception in thread "main" java.lang.NullPointerException', "\tat a.B.c(B.java:1)\n" * 200),
        ("Error: Cannot find module 'kafkajs'", "Require stack:\n- /a.js\n    at load {\n}\n\nNode.js v20\n"),
        ("panic: no config", "\ngoroutine 1 [running]:\nmain.main()\n\t/main.go:4\n"),
        ("sh: 1: pyton: not found", ""),
        ("python: can't open file 'a.py': [Errno 2] No such file or directory", ""),
    ],
    ids=["Java", "Node.js", "Go", "shell", "Python"],
)
def test_fatal_error_is_found_in_a_long_output(error, rest):
    log = "INFO starting\n" * 100

    lines = explain(build_attempt(exit_code=1, output=f"{log}{error}\n{rest}"))

    assert lines[0].endswith(f": {error}")
    assert len(lines) < 50


@pytest.mark.parametrize(
    ("attempt", "cause"),
    [
        (
            build_attempt("Fetch", exit_code=None)._replace(stop=ServiceStop(StopReason.STALLED, "stuck")),
            "finish: stuck",
        ),
        (build_attempt("Fetch", exit_code=None), "add --service"),
        (build_attempt("Fetch", exit_code=-11), "is killed by signal 11"),
        (build_attempt("ApiVersions", "SaslHandshake", exit_code=None), "SASL authentication"),
        (build_attempt(exit_code=None), f"no request to the brokers at {ADDRESS} in time"),
        (build_attempt(exit_code=1, output="python: No module named a"), "No module named a"),
        (build_attempt(exit_code=1, output="OSError: ignored\nFATAL no URL"), "FATAL no URL"),
        (build_attempt(exit_code=0), "may have used another cluster"),
        (build_attempt(exit_code=1, output="NoBrokersAvailable"), f"exits with 1 before any request to {ADDRESS}"),
    ],
)
def test_first_line_names_the_cause(attempt, cause):
    assert cause in explain(attempt)[0]


def test_first_line_names_a_missing_topic():
    assert "missing topic audit" in explain(FAILED, missing_topics={"audit"})[0]


def test_failure_on_the_default_input_names_both_ways_to_replace_it():
    cause, text_hint, binary_hint = explain(FAILED, inputs="12")

    assert cause.endswith("the default --input, the numbers 1 to 20")
    assert "give --input a file" in text_hint
    assert "--input-format jsonl, or --setup with --input /dev/null" in binary_hint


@pytest.mark.parametrize("fields", [{"input_file": "orders.txt"}, {"fetched": {}}])
def test_default_input_is_not_blamed_unless_it_was_fetched(fields):
    assert explain(FAILED, inputs="12", **fields) == ["without any fault it exits with 1"]


def test_service_that_skips_each_record_is_shown_with_its_log():
    run = build_run("", build_attempt("Fetch", output="skipping invalid JSON"), inputs="12")

    with pytest.raises(BaselineFailedError, match="the numbers 1 to 20\nits output:\n  skipping invalid JSON\n"):
        check_baseline(build_baseline(run))
