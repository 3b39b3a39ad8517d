"""The fixture ``every_fault``: each fault at each request of a function is a subtest.

    def test_it_survives_everything(every_fault):
        every_fault(unregister, register=["9990=4.0"])

Every run of pytest loads this module if the package is installed, so the module imports no package other than pytest.
"""

from __future__ import annotations

import warnings
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from everyfault.report.results import Report, Result

# pytest would show the arguments of these frames, and so the user's command line.
__tracebackhide__ = True

EveryFault = Callable[..., Any]
"""The type of the fixture ``every_fault``, which is a function. A trio test must await the result of that function."""


@pytest.fixture
def every_fault(request: pytest.FixtureRequest) -> EveryFault:
    """Call a function once for each fault at each of its requests: ``every_fault(function, register=["9990=4.0"])``.

    The fixture takes the same arguments and returns the same report as `mockcontroller.every_fault`, so it also accepts
    a command. From pytest 9 on, each case is a subtest. With an older pytest, the test fails as a whole.
    """
    try:
        subtests = request.getfixturevalue("subtests")
    except pytest.FixtureLookupError:
        subtests = None

    def check_report(report: Report) -> Report:
        if subtests is not None:
            for result in report.results:
                with subtests.test(result.name):
                    _check_result(result, report)
            for name in report.not_run:
                with subtests.test(name):
                    pytest.skip("not run, since every-fault ended early")
        elif report.wrong:
            pytest.fail(f"{report}{report.error or ''}", pytrace=False)
        if report.error is not None:
            pytest.fail(report.error, pytrace=False)
        if report.failing_risks:
            pytest.fail("\n".join(map(str, report.failing_risks)), pytrace=False)
        for risk in report.risks:
            _add_to_summary(str(risk), request.node)
        # The warnings are issued last, since a warning filter may turn the first one into an exception.
        for warning in report.warnings:
            _warn(warning)
        return report

    def run(function: Callable[[Any], object] | Sequence[str], **options: Any) -> Report:
        from everyfault.entry_points import every_fault

        return check_report(every_fault(function, **options))

    async def run_in_trio(function: Callable[[Any], object] | Sequence[str], **options: Any) -> Report:
        from everyfault.entry_points import aevery_fault

        return check_report(await aevery_fault(function, **options))

    return run if request.node.get_closest_marker("trio") is None else run_in_trio


def _add_to_summary(text: str, test: pytest.Item) -> None:
    """Add a text to pytest's summary of warnings, without issuing a Python warning.

    A real warning could fail a test that turns warnings into errors, or that expects particular warnings.
    """
    _, line_index, _ = test.location
    message = warnings.WarningMessage(UserWarning(text), UserWarning, str(test.path), (line_index or 0) + 1)
    arguments = {"warning_message": message, "when": "runtest", "nodeid": test.nodeid, "location": None}
    test.ihook.pytest_warning_recorded.call_historic(kwargs=arguments)


def _warn(text: str) -> None:
    """Issue a warning that points at the line of the test.

    A warning about ``stale-read`` or ``drop=after@Envelope`` is never raised as an exception, even if a filter turns
    warnings into errors, since such a failure counts only if ``faults`` names the fault.
    """
    from everyfault.cases.fault_specs import LOST_ENVELOPE
    from mockcontroller.options.faults import STALE_READ

    with warnings.catch_warnings():
        try:
            warnings.warn(text, stacklevel=4)
        except UserWarning:
            if not text.startswith((STALE_READ, LOST_ENVELOPE)):
                raise
            warnings.simplefilter("always")
            warnings.warn(text, stacklevel=4)


def _check_result(result: Result, report: Report) -> None:
    """Skip or fail the subtest of one case."""
    from everyfault.report.sentences import describe_result

    if not result.is_counted:
        pytest.skip(describe_result(result))
    if not result.right:
        rerun_lines = _list_rerun_lines(result, report)
        lines = (describe_result(result), *result.difference, *result.explanation, *rerun_lines, result.output)
        pytest.fail("\n".join(lines), pytrace=False)


def _list_rerun_lines(result: Result, report: Report) -> list[str]:
    """Return the lines that say how to run a case again, by options and by the keywords that a test passes."""
    from everyfault.report.reruns import list_rerun_lines, select_case

    if report.is_function:
        return []
    keywords = ", ".join(f"{name}={value!r}" for name, value in select_case(result).items())
    return [*list_rerun_lines(result), f"as keywords of every_fault: {keywords}"]
