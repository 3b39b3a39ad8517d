"""The options of ``every-fault`` that are not the mock's."""

from __future__ import annotations

import re
from os import PathLike
from typing import NamedTuple

from kafkaproto.kraft.controller_rules.options import OptionError
from mockcontroller.failure_points.points import check_faults
from mockcontroller.options.table import flag

RECORD_PARTS = ("record", "key", "value")
"""The choices of ``--compare``. A record is its key and its value."""
NUMBERED_COUNT = 20
"""The size of the default input: enough for several batches, and few enough to commit after each record."""

_ONLY_WITH_REAL_BROKERS = (
    "exactly_once",
    "input",
    "compare",
    "compare_pattern",
    "restarts",
    "ordered",
    "keys",
    "key_separator",
)


class Settings(NamedTuple):
    """The options of the runner."""

    faults: str | None = None
    """The faults to inject, in the syntax of ``--faults``. The default depends on whether there are real brokers."""
    timeout: float = 90.0
    """The time in seconds after which a run counts as hung."""
    jobs: int = 0
    """The number of runs that may be busy at once, or 0 for the client's default."""
    repeat: int = 1
    """The minimum number of runs of each case."""
    pairs: int = 0
    """The number of additional, randomly chosen cases with two faults."""
    compare_output: bool = False
    """Whether the client's output is judged too."""
    exactly_once: bool = False
    """Whether a duplicate record is wrong."""
    input: str | PathLike[str] | None = None
    """The file whose lines are the input records."""
    compare: str = "record"
    """The part of an output record that is compared."""
    compare_pattern: str | None = None
    """A regular expression that selects a part of each value, key or line."""
    restarts: int = 3
    """How often an application that exits with an error runs again."""
    ordered: bool = False
    """Whether a changed order within a key is wrong."""
    keys: int | None = None
    """The number of different keys in the default input."""
    key_separator: str | None = None
    """The text between the key and the value in each line of the input file."""

    def check(self, *, has_real_brokers: bool = False) -> None:
        """Raise `OptionError` if a setting is invalid, or would have no effect."""
        if self.faults is not None:
            check_faults(self.faults, has_real_brokers=has_real_brokers)
        for name, lowest in (("timeout", 0.001), ("jobs", 0), ("repeat", 1), ("pairs", 0), ("restarts", 0)):
            if getattr(self, name) < lowest:
                raise OptionError(f"--{name}: must not be below {lowest:g}")
        if has_real_brokers:
            self._check_with_real_brokers()
            self._check_keys()
            return
        for name in _ONLY_WITH_REAL_BROKERS:
            if getattr(self, name) != self._field_defaults[name]:
                raise OptionError(f"{flag(name)} requires --real-brokers")

    def _check_with_real_brokers(self) -> None:
        if self.jobs > 1:
            raise OptionError("--jobs: with --real-brokers, the cases share one cluster and run one at a time")
        if self.compare_output:
            raise OptionError(
                "--compare-output: with --real-brokers, the output is compared unless the command has {output_topic}"
            )
        if self.compare not in RECORD_PARTS:
            raise OptionError(f"--compare: must be {' or '.join(RECORD_PARTS)}")
        try:
            re.compile(self.compare_pattern or "")
        except re.error as error:
            raise OptionError(f"--compare-pattern: invalid regular expression: {error}") from None

    def _check_keys(self) -> None:
        if self.ordered and self.compare == "key":
            raise OptionError("--ordered: with --compare key, all records of a key are equal; use --compare-pattern")
        if self.keys is not None:
            if self.input is not None:
                raise OptionError("--keys: applies only to the default input; with --input, use --key-separator")
            if type(self.keys) is not int or not 1 <= self.keys <= NUMBERED_COUNT:
                raise OptionError(f"--keys: expected a number from 1 to {NUMBERED_COUNT}, the size of the input")
        if self.key_separator is not None:
            if self.input is None:
                raise OptionError("--key-separator requires --input")
            if not self.key_separator:
                raise OptionError("--key-separator: expected at least one character")
