"""One row of the benchmark's table."""

from __future__ import annotations

from dataclasses import asdict, dataclass


@dataclass(frozen=True, slots=True)
class Row:
    """A measurement and its baseline from the same run. The field names are the keys in bench.json.

    ``what`` is the title. ``own`` is our result and ``yardstick`` the baseline's, both in ``unit``. ``against`` names
    the baseline. Targets select rows by ``case`` and ``operation``.
    """

    what: str
    unit: str
    own: float
    yardstick: float
    against: str = ""
    case: str = ""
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
