"""The report as JUnit XML, for CI servers.

A *case* is one or more faults, each injected at a particular request of the client under test.
"""

import os
from xml.etree import ElementTree

from everyfault.process.client_output import strip_control_codes
from everyfault.report.reruns import list_rerun_lines
from everyfault.report.results import Report
from everyfault.report.sentences import describe_result


def write_junit(report: Report, path: str | os.PathLike[str], name: str) -> None:
    """Write the report as JUnit XML, with a test case for each case."""
    skipped = [result for result in report.results if not result.is_counted]
    case_count = len(report.results) + len(report.not_run) + len(report.failing_risks)
    suite = ElementTree.Element(
        "testsuite",
        name=name,
        tests=str(case_count),
        failures=str(len(report.wrong) + len(report.failing_risks)),
        skipped=str(len(skipped) + len(report.not_run)),
        time=f"{report.seconds:.3f}",
    )
    for result in report.results:
        test_case = ElementTree.SubElement(suite, "testcase", classname=name, name=result.name)
        if not result.is_counted:
            ElementTree.SubElement(test_case, "skipped", message=describe_result(result))
        elif not result.right:
            failure = ElementTree.SubElement(
                test_case, "failure", type=result.outcome.value, message=describe_result(result)
            )
            output = strip_control_codes(result.output)
            lines = (*result.difference, *result.explanation, *list_rerun_lines(result), output)
            failure.text = _replace_unprintable("\n".join(lines))
    for case_name in report.not_run:
        test_case = ElementTree.SubElement(suite, "testcase", classname=name, name=case_name)
        ElementTree.SubElement(test_case, "skipped", message="not run, since every-fault ended early")
    for risk in report.failing_risks:
        test_case = ElementTree.SubElement(suite, "testcase", classname=name, name=f"risk {risk.code}")
        ElementTree.SubElement(test_case, "failure", type=risk.code, message=risk.text)
    if report.error is not None:
        # Without this error element, a CI server would show a trial that proves nothing as passed.
        test_case = ElementTree.SubElement(suite, "testcase", classname=name, name="run")
        ElementTree.SubElement(test_case, "error", message=report.error)
        suite.attrib.update(tests=str(case_count + 1), errors="1")
    if remarks := [*report.warnings, *map(str, report.risks), *report.coverage_lines]:
        ElementTree.SubElement(suite, "system-out").text = _replace_unprintable("\n".join(remarks))
    for element in suite.iter():
        element.attrib = {key: _replace_unprintable(value) for key, value in element.attrib.items()}
    ElementTree.ElementTree(suite).write(path, "utf-8", xml_declaration=True)


def _replace_unprintable(text: str) -> str:
    """Replace each unprintable character except newline and tab, which removes all characters that XML forbids."""
    return "".join(character if character.isprintable() or character in "\n\t" else "�" for character in text)
