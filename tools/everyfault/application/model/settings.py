"""The options of ``every-fault`` for an application on real brokers, apart from those that configure the mock."""

from __future__ import annotations

import math
import re
import sys
from collections.abc import Sequence
from os import PathLike
from typing import NamedTuple

from everyfault.application.model.dependencies import Dependency, parse_dependencies
from everyfault.cases.limits import DEFAULT_TIMEOUT_S
from everyfault.cases.points import ALL_FAULTS
from everyfault.cases.risks import ALL_RISKS, FAILING_BY_DEFAULT, RiskCode
from kafkaproto.common.command_options import OptionError
from kafkaproto.common.constants import COORDINATOR_TOPICS
from mockcontroller.options.configs import check_topic_name
from mockcontroller.options.table import flag

LAST = "last"
ID = "id"
RECORD_PARTS = ("record", "key", "value", LAST, ID)
"""The choices of ``--compare``.

``record`` compares the key and the value. `LAST` compares the last value of each key. `ID` compares only the ids of the
inputs that a record results from.
"""
JSONL = "jsonl"
INPUT_FORMATS = ("text", JSONL)
NUMBERED_COUNT = 20
"""The number of records in the default input: enough for several batches, and few enough to commit after each one."""

SERVICE_BROKER_COUNT = 2
"""The default of ``--real-brokers`` for a service: the fewest between which a leader can move."""

_TOPIC_SETTINGS = ("input_topic", "output_topic")
REPEATED_SETTINGS = (*_TOPIC_SETTINGS, "fail_on", "accept_risk", "dependency")
COMMAND_SETTINGS = ("input_command", "output_command")


class DeliverySettings(NamedTuple):
    """The settings of a trial on real brokers. The first five mean the same as in a trial of an admin client."""

    faults: str | None = None
    timeout: float = DEFAULT_TIMEOUT_S
    repeat: int = 1
    pairs: int = 0
    fail_fast: bool = False
    exactly_once: bool = False
    """Whether a duplicate record makes a case wrong."""
    input: str | PathLike[str] | None = None
    """The file whose lines are the input records."""
    compare: str = "record"
    """What is compared of each output record: one of `RECORD_PARTS`."""
    compare_pattern: str | None = None
    """A regular expression that selects the text to compare from each value, key or line."""
    restarts: int = 3
    """How many times the runner restarts an application that exits with an error."""
    ordered: bool = False
    """Whether a changed order among the records of one key makes a case wrong."""
    keys: int | None = None
    """The number of different keys in the default input."""
    key_separator: str | None = None
    """The text between the key and the value in each line of the input file."""
    service: bool = False
    """Whether the application runs until it is stopped."""
    quiet_time: float | None = None
    """The seconds without reads and writes after which a service is done. By default, the runner measures that."""
    input_topic: Sequence[str] | None = None
    """The fixed names of the topics that get the input."""
    output_topic: Sequence[str] | None = None
    """The fixed names of the topics that are judged."""
    output_command: str | Sequence[str] | None = None
    """The command that prints the output. A string is split as by a shell."""
    fail_on: Sequence[str] | None = None
    """The codes of the risks that fail the trial, besides those that do so by default."""
    input_format: str = "text"
    """The format of the lines in the input file: one of `INPUT_FORMATS`."""
    dependency: Sequence[str] | None = None
    """``LISTEN=TARGET`` for each server outside Kafka that gets faults."""
    output_http: str | None = None
    """The address at which the runner simulates an HTTP API, or ``LISTEN=TARGET`` to forward to the real API."""
    input_command: str | Sequence[str] | None = None
    """The command that calls the service, and prints a line for each accepted call."""
    instances: int | None = None
    """The most processes of a service that run at the same time."""
    accept_risk: Sequence[str] | None = None
    """The codes of the risks that do not fail the trial, neither by default nor by ``fail_on``."""
    invent_records: bool = False
    """Whether the default cases of a service include those that give it copies of its input with new ids."""

    @property
    def named_faults(self) -> str | None:
        """The value of ``--faults``, or ``None`` if that option is absent or ``all``, so that the runner chooses."""
        return None if self.faults == ALL_FAULTS else self.faults

    @property
    def has_keyed_input(self) -> bool:
        """Whether the key of an input decides its partition. Otherwise the inputs go to each partition in turn."""
        return self.keys is not None or self.key_separator is not None or self.input_format == JSONL

    @property
    def forwards_http(self) -> bool:
        """Whether the user's own API responds to the requests of ``output_http``."""
        return "=" in str(self.output_http)

    @property
    def compares_last(self) -> bool:
        """Whether only the last value of each key is compared."""
        return self.compare == LAST

    @property
    def compares_ids(self) -> bool:
        """Whether only the ids of the inputs are compared, and no text."""
        return self.compare == ID

    @property
    def needs_keys(self) -> bool:
        """Whether ``--compare`` needs output records with a key and a value, which plain printed lines lack."""
        return self.compare not in ("record", ID) and not self.has_keyed_lines

    @property
    def has_keyed_lines(self) -> bool:
        """Whether ``--compare last`` also applies to lines.

        That requires a ``--compare-pattern`` with two groups, which select the key and the value of each line.
        """
        return self.compares_last and re.compile(self.compare_pattern or "").groups == 2

    def list_dependencies(self) -> list[Dependency]:
        """Return the servers of ``dependency`` and ``output_http``. Raises `OptionError`."""
        return parse_dependencies(self._read_names("dependency"), self.output_http)

    def fails_on(self, code: RiskCode, *, meets_condition: bool = False) -> bool:
        """Whether a risk fails the trial. ``meets_condition`` says that this trial makes it fail by default."""
        is_named = not {code, ALL_RISKS}.isdisjoint(self._read_codes("fail_on"))
        fails_by_default = code in FAILING_BY_DEFAULT or meets_condition
        return (is_named or fails_by_default) and code not in self._read_codes("accept_risk")

    def check(self) -> None:
        """Raise `OptionError` if a setting is invalid or would have no effect.

        The settings that are shared with trials of an admin client are not checked here.
        """
        self._check_comparison()
        self._check_input_format()
        self._check_keys()
        self._check_service()
        self._check_instances()
        self._check_topics()
        self._check_risks()
        self.list_dependencies()

    def _read_names(self, setting: str) -> Sequence[str]:
        names = getattr(self, setting) or ()
        if not isinstance(names, list | tuple) or not all(isinstance(name, str) for name in names):
            raise OptionError(f"{flag(setting)}: expected a name or a list of names")
        return names

    def _read_codes(self, setting: str) -> list[str]:
        return [code.strip() for names in self._read_names(setting) for code in names.split(",")]

    def _check_risks(self) -> None:
        for code in self._read_codes("fail_on"):
            if code not in (*RiskCode, ALL_RISKS):
                raise OptionError(f"--fail-on {code}: expected one of {', '.join(RiskCode)}, or {ALL_RISKS}")
        for code in self._read_codes("accept_risk"):
            if code not in list(RiskCode):
                raise OptionError(f"--accept-risk {code}: expected one of {', '.join(RiskCode)}")

    def _check_comparison(self) -> None:
        if self.compare not in RECORD_PARTS:
            raise OptionError(f"--compare: must be {' or '.join(RECORD_PARTS)}")
        try:
            re.compile(self.compare_pattern or "")
        except re.error as error:
            raise OptionError(f"--compare-pattern: invalid regular expression: {error}") from None

    def _check_input_format(self) -> None:
        if self.input_format not in INPUT_FORMATS:
            raise OptionError(f"--input-format: must be {' or '.join(INPUT_FORMATS)}")
        if self.input_format == JSONL and self.input is None:
            raise OptionError("--input-format requires --input")
        if self.input_format == JSONL and self.key_separator is not None:
            raise OptionError(f"--key-separator: with --input-format {JSONL}, each line names its key")

    def _check_keys(self) -> None:
        if self.ordered and self.compare == "key":
            raise OptionError("--ordered: with --compare key, all records of a key are equal; use --compare-pattern")
        if self.ordered and self.compares_last:
            raise OptionError("--ordered: with --compare last, only one record of each key is judged")
        if self.ordered and self.compares_ids:
            raise OptionError("--ordered: with --compare id, records cannot be told apart; use --compare-pattern")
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

    def _check_service(self) -> None:
        if self.service and sys.platform == "win32":
            raise OptionError("--service: needs SIGTERM, which Windows lacks")
        if self.invent_records and not self.service:
            raise OptionError("--invent-records requires --service")
        if self.input_command is not None and not self.service:
            raise OptionError("--input-command requires --service")
        if self.input_command is not None and self.compares_last:
            raise OptionError("--input-command: with --compare last, a call cannot be traced to its output")
        if self.quiet_time is not None:
            if not self.service:
                raise OptionError("--quiet-time requires --service")
            if type(self.quiet_time) not in (int, float) or not 0 < self.quiet_time < math.inf:
                raise OptionError("--quiet-time: expected a number of seconds above 0")

    def _check_instances(self) -> None:
        if self.instances is None:
            return
        if not self.service:
            raise OptionError("--instances requires --service")
        if type(self.instances) is not int or self.instances not in (1, 2):
            raise OptionError("--instances: must be 1 or 2")

    def _check_topics(self) -> None:
        options_by_topic: dict[str, str] = {}
        for setting in _TOPIC_SETTINGS:
            option = flag(setting)
            for name in self._read_names(setting):
                if problem := check_topic_name(name):
                    raise OptionError(f"{option}: {problem}")
                if name in COORDINATOR_TOPICS:
                    raise OptionError(f"{option} {name}: is an internal topic of Kafka")
                if name in options_by_topic:
                    raise OptionError(f"{option} {name}: is already an {options_by_topic[name]}")
                options_by_topic[name] = option
