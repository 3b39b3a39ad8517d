"""Finds the outputs at which no fault was injected, and builds the message of the risk ``unreached-output``."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from everyfault.application.verdict.comparison.compared_runs import Baseline

_CHECK = "check in the code that a slow or failed write there prevents the commit"


class UnreachedOutputs:
    """The dependencies and the compared lines that no fault of a trial has reached.

    ``reached_apis`` are the APIs at which a fault has triggered. ``has_reached_lines`` says whether the application
    seems to store the compared lines through a dependency that got faults.
    """

    def __init__(self, baseline: Baseline, reached_apis: Collection[str], *, has_reached_lines: bool) -> None:
        self._baseline = baseline
        self._dependencies = [each for each in baseline.settings.list_dependencies() if each.api not in reached_apis]
        has_lines = baseline.outputs.has_command or (baseline.outputs.is_printed and baseline.has_input)
        # A dependency without faults may hold the lines, and is then named in their place.
        may_hold_lines = not all(dependency.is_http for dependency in self._dependencies)
        self._has_lines = has_lines and not has_reached_lines and not may_hold_lines

    @property
    def has_store(self) -> bool:
        """Whether a file, a database or an API is among these outputs, and not only printed lines."""
        return bool(self._dependencies) or (self._has_lines and self._baseline.outputs.has_command)

    def describe(self) -> str | None:
        """Return the message of the risk, or ``None`` if faults have reached all outputs."""
        places = list(map(str, self._dependencies))
        if self._has_lines:
            is_printed = self._baseline.outputs.is_printed
            places.append("the printed lines" if is_printed else "the file or database of --output-command")
        if not places:
            return None
        fact = f"writes to {' or '.join(places)} were not tested, since no fault reached them"
        return "; ".join([fact, *dict.fromkeys(self._list_advice())])

    def _list_advice(self) -> Iterator[str]:
        if self._has_lines:
            if self._baseline.settings.dependency:
                yield "no call through --dependency was seen to store a line"
            else:
                yield "--dependency injects faults in front of a database server"
            yield _CHECK
        for dependency in self._dependencies:
            if self._baseline.call_profiles[dependency.api].work_count:
                yield f"a whole trial of the default cases injects faults at {dependency.listen}"
            else:
                yield f"each call to {dependency.listen} looks like those that it makes without input"
                yield _CHECK
