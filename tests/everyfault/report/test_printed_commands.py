"""The options that the reports print to reproduce a case: a shell reads them as they were meant."""

import html
import io
import os
import re
import shlex
import subprocess
from xml.etree import ElementTree

import pytest
from rich.console import Console

from everyfault.cases.outcomes import Outcome
from everyfault.command.output import ReportOptions
from everyfault.command.parser import build_parser
from everyfault.process.client_output import strip_control_codes
from everyfault.rerun_commands import format_rerun_commands
from tests.support.browser import open_at_width, wait_for_text
from tests.support.programs import require_program

from .application_reports import CRASH, build_loss, build_report, build_result

pytest_plugins = ["pytester"]

ARGUMENTS = ["\t", "", "first \n  second", 'it\'s "quoted" $HOME', "größe"]
SHELLS = {"dash": ["dash"], "bash": ["bash", "--norc"], "interactive bash": ["bash", "--norc", "--noediting", "-i"]}
CASE = "http-503 route=POST:/größe!'$HOME'[red]<b>@Http#1"
REPORT = build_report(build_loss(name=CASE))


@pytest.fixture(params=SHELLS)
def read_arguments(request):
    """Returns a function that pastes text into a shell, and returns the arguments that the shell has read."""
    shell = SHELLS[request.param]
    require_program(shell[0])

    def read(text):
        script = f"printf '%s\\0' {text}\n".encode()
        environment = {"PATH": os.environ["PATH"], "LC_ALL": "C.UTF-8", "HISTFILE": os.devnull}
        # In a session of its own, an interactive shell cannot take over the terminal of the tests.
        process = subprocess.run(
            shell, input=script, env=environment, capture_output=True, check=True, start_new_session=True
        )
        *arguments, _ = os.fsdecode(process.stdout).split("\0")
        return arguments

    return read


def copy_from_terminal(output):
    """Return what a terminal copies: it expands tabs, and drops other control characters and trailing spaces."""
    lines = (line.expandtabs().rstrip(" ") for line in output.split("\n"))
    return "\n".join("".join(filter(str.isprintable, line)) for line in lines)


def find_options(text):
    return re.search(r"^ *(--faults .*?)(?:</pre>)?$", text, re.MULTILINE)[1]


def test_options_copied_from_a_narrow_terminal_select_the_case(read_arguments):
    stream = io.StringIO()

    REPORT.print_to(Console(file=stream, width=30, force_terminal=True))

    output = copy_from_terminal(strip_control_codes(stream.getvalue()))
    assert read_arguments(find_options(output)) == ["--faults", CASE]


@pytest.mark.parametrize(
    ("record_count", "case"), [(3, CASE), (None, "drop=after times=2@Metadata#1")], ids=["application", "admin client"]
)
def test_options_in_report_files_select_the_case(read_arguments, record_count, case, tmp_path):
    reports = ReportOptions("text", junit_xml=str(tmp_path / "junit.xml"), html=str(tmp_path / "page.html"))
    results = [build_loss(name=case)._replace(outcome=Outcome.HUNG)]

    assert reports.write_files(REPORT._replace(results=results, record_count=record_count), "relay") == []

    page = html.unescape((tmp_path / "page.html").read_text("utf-8").replace('<pre class="command">', "\n"))
    failure = ElementTree.parse(tmp_path / "junit.xml").find("testcase/failure").text
    for text in (page, failure):
        assert "your own command, in place of any --faults, --pairs or --repeat" in text
        assert read_arguments(find_options(text)) == ["--faults", case]


def test_browser_shows_options_that_select_the_case(read_arguments, browser, tmp_path):
    ReportOptions("text", junit_xml=None, html=str(tmp_path / "page.html")).write_files(REPORT, "relay")

    open_at_width(browser, tmp_path / "page.html", 400)

    element = wait_for_text(browser, ".command", "--faults")
    script = "getSelection().selectAllChildren(arguments[0]); return getSelection().toString()"
    assert read_arguments(browser.execute_script(script, element)) == ["--faults", CASE]


def test_json_has_the_arguments_that_select_a_wrong_case():
    cases = build_report(build_loss(name=CASE), build_result()).as_json()["cases"]

    assert [case.get("reproduce") for case in cases] == [["--faults", CASE], None]


def test_report_on_a_function_gives_no_options():
    assert "--faults" not in str(REPORT._replace(is_function=True))


def test_python_api_has_the_whole_command_with_literal_characters():
    commands = format_rerun_commands(REPORT, ["--faults", "all", "--key-separator", "\t"], ARGUMENTS)

    assert shlex.split(commands[CASE]) == ["every-fault", "--faults", CASE, "--key-separator", "\t", "--", *ARGUMENTS]


def test_advice_for_an_intermittent_failure_selects_its_case_and_repeats_it(read_arguments):
    result = build_loss(name="rejected-batch topic={x}@Produce#1")._replace(wrong=1, tries=3)

    printed = read_arguments(find_options(str(build_report(result))))

    options = build_parser().parse_args(["--faults", "all", "--fail-fast", *printed])
    assert (options.faults, options.repeat) == (result.name, 10)


@pytest.mark.parametrize("options", [(), ("-p", "no:subtests")], ids=["subtests", "whole"])
def test_failure_of_the_fixture_gives_only_the_faults(pytester, options):
    pytester.makepyfile(f"""
        from {build_report.__module__} import build_loss, build_report

        async def run_trial(*_arguments):
            return build_report(build_loss())

        def test_sink(every_fault, monkeypatch):
            monkeypatch.setattr("everyfault.entry_points.run_trial", run_trial)
            setup = ["psql", "-c", "DROP TABLE invoices", "{{bootstrap_server}}"]
            every_fault(["sink", "{{bootstrap_server}}"], real_brokers=1, setup=setup)
    """)

    result = pytester.runpytest_inprocess("-p", "no:cacheprovider", *options)

    output = result.stdout.str()
    assert result.ret == pytest.ExitCode.TESTS_FAILED
    assert f"--faults '{CRASH}'" in output
    assert "DROP TABLE" not in output
    assert (f"faults='{CRASH}'" in output) is not bool(options)
