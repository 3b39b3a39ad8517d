"""One row of the benchmark's table."""

from __future__ import annotations

from dataclasses import asdict, dataclass


@dataclass(frozen=True, slots=True)
class Row:
    """A measurement and its baseline from the same run. The field names are the keys in bench.json."""

    what: str
    """The row's title."""
    unit: str
    own: float
    """Our result."""
    yardstick: float
    """The baseline's result."""
    against: str = ""
    """The baseline's name."""
    case: str = ""
    """The measured input. A target selects its rows by baseline, case and operation."""
    operation: str = ""

    @property
    def ratio(self) -> float:
        """Our result divided by the baseline's."""
        return self.own / self.yardstick

    @property
    def speed(self) -> float:
        """The speedup over the baseline, for rates and for durations."""
        return self.ratio if self.unit.endswith("/s") else self.yardstick / self.own

    def as_json(self) -> dict[str, object]:
        return {**asdict(self), "ratio": round(self.ratio, 3)}
