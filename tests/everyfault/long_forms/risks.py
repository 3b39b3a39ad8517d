"""The risks by which ``every-fault`` accuses a correct program.

A risk that fails the trial is an accusation, like a wrong case. A program that drops records on purpose must have
``--accept-risk`` among its options, and that risk then does not fail.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any


def list_failing_risks(report: Mapping[str, Any]) -> list[str]:
    """Return the codes of the risks that fail the trial of a JSON report."""
    return [risk["code"] for risk in report.get("risks", ()) if risk["fails"]]


def describe_failing_risks(codes: Sequence[str]) -> list[str]:
    """Return a line for each of these failing risks of a correct program."""
    return [f"the risk {code} fails the trial" for code in codes]
