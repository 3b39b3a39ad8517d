"""The outcomes of a run, in both modes."""

import enum


class Outcome(enum.Enum):
    """The classification of one run."""

    SAME = "same"
    CLEAN_FAILURE = "clean-failure"
    FALSE_FAILURE = "false-failure"
    FALSE_SUCCESS = "false-success"
    HALF_DONE = "half-done"
    HUNG = "hung"
    WRONG_OUTPUT = "wrong-output"
    NOT_MET = "not-met"
    LOST = "lost"
    DUPLICATED = "duplicated"
    UNEXPECTED = "unexpected"
    FAILED = "failed"
    REORDERED = "reordered"

    @property
    def shown(self) -> str:
        """The outcome's name in reports."""
        return "ok" if self is Outcome.SAME else self.value


MEANINGS = {
    Outcome.SAME: "same result as without the fault",
    Outcome.CLEAN_FAILURE: "it failed and changed nothing",
    Outcome.FALSE_FAILURE: "it failed although the change was made",
    Outcome.FALSE_SUCCESS: "it succeeded although the cluster is not in the expected state",
    Outcome.HALF_DONE: "it failed, and left the cluster half changed",
    Outcome.HUNG: "it timed out",
    Outcome.WRONG_OUTPUT: "it succeeded, but its output differs from that without the fault",
    Outcome.NOT_MET: "the request was not sent",
    Outcome.LOST: "its output lacks records",
    Outcome.DUPLICATED: "its output has duplicates",
    Outcome.UNEXPECTED: "its output has records that it does not have without the fault",
    Outcome.FAILED: "it failed, and no restart was left",
    Outcome.REORDERED: "its output has the records of a key in another order",
}

WORST_FIRST = (
    Outcome.LOST,
    Outcome.HUNG,
    Outcome.FAILED,
    Outcome.UNEXPECTED,
    Outcome.REORDERED,
    Outcome.DUPLICATED,
    Outcome.SAME,
    Outcome.NOT_MET,
)
"""The outcomes that a run of an application can have, from the worst to the most harmless."""
