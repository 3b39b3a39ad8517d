"""The settings of every-fault itself for a trial of an admin client, as opposed to the options of the mock cluster."""

from typing import NamedTuple

from everyfault.cases.fault_specs import check_faults
from everyfault.cases.limits import DEFAULT_TIMEOUT_S, check_minimums


class AdminSettings(NamedTuple):
    """The settings without real brokers."""

    faults: str | None = None
    """The faults to inject, in the syntax of ``--faults``."""
    timeout: float = DEFAULT_TIMEOUT_S
    """The time in seconds after which a run counts as hung."""
    jobs: int = 0
    """The number of runs that may be busy at once, or 0 for the client's default."""
    repeat: int = 1
    """The minimum number of runs of each case."""
    pairs: int = 0
    """The number of additional, randomly chosen cases with two faults."""
    compare_output: bool | None = None
    """Whether the client's output is judged. With ``None``, only the stable lines of a read-only client are."""
    fail_fast: bool = False
    """Whether the first wrong case ends the trial."""

    def check(self) -> None:
        """Raise `OptionError` if a setting is invalid."""
        if self.faults is not None:
            check_faults(self.faults)
        check_minimums(self._asdict())
