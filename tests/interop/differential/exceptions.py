"""The two kinds of exception to the rule that a real node and the mock respond alike.

An `AvoidedRequest` is skipped, because it is outside the scope of the comparison, or would leave the two sides in
different states. A request with an `AllowedDifference` is sent, and its responses may differ only as described.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from enum import Enum, auto

from kafkaproto.kraft.controller_rules.features import Rejection
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.differential.responses import Response, get_error_code
from tests.support.differential.steps import Step, View


class Effect(Enum):
    """The effect of an avoided request on a real node."""

    RESIGNS = auto()
    HANGS = auto()
    RAISES_KRAFT_VERSION = auto()
    DIFFERS_LATER = auto()
    """The response matches the mock's, but later responses do not."""


@dataclass(frozen=True, slots=True)
class AvoidedRequest:
    """A kind of request that the comparison skips."""

    name: str
    reason: str
    effect: Effect | None
    """None for a request outside the scope of the comparison, whose example no test sends."""
    matches: Callable[[Message, View], bool]
    example: Step
    """A request of this kind, for a cluster at kraft.version 0."""
    before: Sequence[Step] = ()
    """The steps that prepare the cluster for the example."""
    then: Sequence[Step] = ()
    """The steps after the example that reveal its effect."""
    real_error: ErrorCode | None = None
    """The real controller's error for the example, if its response differs from the mock's."""


@dataclass(frozen=True, slots=True)
class Difference:
    """Two different responses to one request. For UpdateFeatures, ``rejections`` has all of the mock's reasons."""

    message: Message
    real: Response
    mock: Response
    rejections: Sequence[Rejection] = ()

    @property
    def error_codes(self) -> set[int | None]:
        """Both sides' top-level error codes, with None for a side that sent no code."""
        return {get_error_code(self.real), get_error_code(self.mock)}


@dataclass(frozen=True, slots=True)
class AllowedDifference:
    """A difference that ``matches`` recognizes. The ``example`` steps produce it from any initial state."""

    name: str
    reason: str
    matches: Callable[[Difference], bool]
    example: Sequence[Step] = ()
