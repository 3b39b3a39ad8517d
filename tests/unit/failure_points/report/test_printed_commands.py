"""The commands that the reports print: a shell reads them as they were meant, and none runs an application's setup."""

import html
import io
import os
import re
import shlex
import subprocess
from xml.etree import ElementTree

import pytest
from rich.console import Console

from mockcontroller.command.every_fault_output import ReportOptions
from mockcontroller.command.every_fault_parser import build_parser
from mockcontroller.failure_points.cases.outcomes import Outcome
from mockcontroller.failure_points.report.page import write_page
from mockcontroller.failure_points.report.shell_quoting import quote_command
from mockcontroller.failure_points.rerun_commands import format_rerun_commands
from tests.browser import open_at_width, wait_for_text
from tests.programs import require_program
from tests.unit.failure_points.delivery.runs import build_run
from tests.unit.failure_points.delivery.scripted_trial import run_trial

from .application_reports import CRASH, build_loss, build_report

pytest_plugins = ["pytester"]

ARGUMENTS = [
    "\t",
    "",
    "two  spaces ",
    "first \n  second",
    "\n",
    "trailing newlines \n\n",
    "\r\n",
    "".join(map(chr, range(1, 128))),
    "\x1b[31m\x017",
    "-n\t%s \\t \\c \\0101 \\",
    'it\'s "quoted"\t$HOME `id` $(id) !! ) *',
    'it\'s "quoted" $HOME `id` $(id) !! ) *',
    "[red]markup[/red] :smile: <b>&amp;",
    "größe 注文 🙂",
    "größe\u00a0\u200b\u2028\x85",
    os.fsdecode(b"invalid \xff"),
    "long " * 300,
]
SETUP = "psql -X -c 'DROP TABLE IF EXISTS invoices'"
SHELLS = {"dash": ["dash"], "bash": ["bash", "--norc"], "interactive bash": ["bash", "--norc", "--noediting", "-i"]}
PRINTED_COMMAND = re.compile(r"mock-controller every-fault --faults .*? end$", re.DOTALL | re.MULTILINE)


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


def find_command(text):
    """Return the printed command, whose last argument is ``end``."""
    return PRINTED_COMMAND.search(text)[0]


def build_failing_report(own_arguments, command, result=None, **fields):
    report = build_report(result or build_loss(), **fields)
    return report._replace(commands=format_rerun_commands(report, own_arguments, command))


def build_setup_report(result=None):
    return build_failing_report(["--setup", SETUP], ["sink", "end"], result, has_application_setup=True)


REPORT = build_failing_report(["--key-separator", "\t"], [*ARGUMENTS, "end"])
EXPECTED = ["mock-controller", "every-fault", "--faults", CRASH, "--key-separator", "\t", "--", *ARGUMENTS, "end"]


@pytest.mark.parametrize("encoding", ["utf-8", "ascii"])
def test_command_copied_from_a_narrow_terminal_has_the_same_arguments(read_arguments, encoding):
    stream = io.TextIOWrapper(io.BytesIO(), encoding, errors="backslashreplace", write_through=True)

    REPORT.print_to(Console(file=stream, width=30, force_terminal=True))

    output = stream.buffer.getvalue().decode(encoding)
    assert read_arguments(find_command(copy_from_terminal(output))) == EXPECTED


def test_command_in_the_string_of_a_report_has_the_same_arguments(read_arguments):
    assert read_arguments(find_command(copy_from_terminal(str(REPORT)))) == EXPECTED


@pytest.mark.parametrize("record_count", [3, None], ids=["application", "admin client"])
def test_commands_in_report_files_have_the_same_arguments(read_arguments, record_count, tmp_path):
    reports = ReportOptions("text", junit_xml=str(tmp_path / "junit.xml"), html=str(tmp_path / "page.html"))
    results = [result._replace(outcome=Outcome.HUNG) for result in REPORT.results]

    assert reports.write_files(REPORT._replace(results=results, record_count=record_count), ARGUMENTS) == []

    page = (tmp_path / "page.html").read_text("utf-8")
    command = re.search(r">(mock-controller every-fault .*?)</pre>", page, re.DOTALL)[1]
    assert read_arguments(copy_from_terminal(html.unescape(command))) == EXPECTED
    suite_name = ElementTree.parse(tmp_path / "junit.xml").getroot().get("name")
    assert read_arguments(copy_from_terminal(suite_name)) == ARGUMENTS


def test_browser_shows_commands_with_the_same_arguments(read_arguments, browser, tmp_path):
    ReportOptions("text", junit_xml=None, html=str(tmp_path / "page.html")).write_files(REPORT, ARGUMENTS)

    open_at_width(browser, tmp_path / "page.html", 400)

    for selector, expected in ((".command", EXPECTED), (".title", ARGUMENTS)):
        element = wait_for_text(browser, selector, "printf")
        script = "getSelection().selectAllChildren(arguments[0]); return getSelection().toString()"
        assert read_arguments(browser.execute_script(script, element)) == expected


def test_printable_arguments_are_quoted_as_usual():
    arguments = ["sh", "-c", "echo 'größe' !", ""]

    assert quote_command(arguments) == shlex.join(arguments)


def test_python_api_has_the_whole_command_with_literal_characters():
    assert REPORT.commands == {CRASH: shlex.join(EXPECTED)}
    assert SETUP in shlex.split(build_setup_report().commands[CRASH])


def test_command_that_the_caller_has_written_is_printed_unchanged():
    output = io.StringIO()
    command = 'cd "$HOME" &&\nmake trial'

    build_setup_report().print_to(Console(file=output), {CRASH: command})

    assert command in output.getvalue()


@pytest.mark.parametrize("has_setup", [True, False])
def test_report_knows_whether_its_trial_has_a_setup(has_setup):
    run = build_run("abc", inputs="abc", has_setup=has_setup)

    report, _ = run_trial("drop=before@Produce#1", run, baseline=(run, run))

    assert report.has_application_setup is has_setup


def test_reports_of_a_trial_with_a_setup_give_only_the_faults(tmp_path):
    report = build_setup_report()
    output = io.StringIO()

    report.print_to(Console(file=output), report.commands)
    write_page(report, tmp_path / "page.html", "sink", report.commands)

    page = html.unescape((tmp_path / "page.html").read_text("utf-8"))
    for text in (str(report), output.getvalue(), page):
        assert "your own command, in place of any --faults, --pairs or --repeat" in text
        assert f"--faults '{CRASH}'" in text
        assert "DROP TABLE" not in text
        assert "mock-controller" not in text


def test_advice_for_an_intermittent_failure_selects_its_case_and_repeats_it(read_arguments):
    result = build_loss(name="rejected-batch topic={x}@Produce#1")._replace(wrong=1, tries=3)

    (line,) = [line for line in str(build_setup_report(result)).splitlines() if line.lstrip().startswith("--faults")]

    options = build_parser().parse_args(["--faults", "all", "--fail-fast", *read_arguments(line)])
    assert (options.faults, options.repeat) == (result.name, 10)


@pytest.fixture
def run_fixture(pytester):
    """Returns a function that runs pytest on a trial with a wrong case, and returns the output."""

    def run(*pytest_options, setup=None):
        pytester.makepyfile(f"""
            from {build_report.__module__} import build_loss, build_report

            async def run_trial(_client, _options, _settings, _monitor, setup):
                return build_report(build_loss(), has_application_setup=setup is not None)

            def test_sink(every_fault, monkeypatch):
                monkeypatch.setattr("mockcontroller.failure_points.every_fault.run_trial", run_trial)
                every_fault(["{{bootstrap_server}}", *{ARGUMENTS!a}, "end"], real_brokers=1, setup={setup!r})
        """)
        result = pytester.runpytest_inprocess("-p", "no:cacheprovider", *pytest_options)
        assert result.ret == pytest.ExitCode.TESTS_FAILED
        return result.stdout.str()

    return run


WITH_AND_WITHOUT_SUBTESTS = pytest.mark.parametrize("options", [(), ("-p", "no:subtests")], ids=["subtests", "whole"])


@WITH_AND_WITHOUT_SUBTESTS
def test_command_in_a_failure_of_the_fixture_has_the_same_arguments(run_fixture, read_arguments, options):
    arguments = read_arguments(find_command(copy_from_terminal(run_fixture(*options))))

    assert arguments[arguments.index("--") :] == ["--", "{bootstrap_server}", *ARGUMENTS, "end"]


@WITH_AND_WITHOUT_SUBTESTS
def test_failure_of_the_fixture_with_a_setup_gives_only_the_faults(run_fixture, options):
    output = run_fixture(*options, setup=[*shlex.split(SETUP), "{work_dir}", "{bootstrap_server}"])

    assert f"--faults '{CRASH}'" in output
    assert "DROP TABLE" not in output
    assert (f"faults='{CRASH}'" in output) is not bool(options)
