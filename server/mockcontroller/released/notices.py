"""The notices that earlier kafkaproto releases exported, in their form. The planner's are in ``checks.notes``."""

from __future__ import annotations

from typing import NamedTuple

from kafkaupgrade.checks.notes import table
from kafkaupgrade.checks.notes.conditions import NodeConfig


class Notice(NamedTuple):
    """A change that the operator must check.

    If ``config`` is set, the notice concerns only the nodes that set that config, with or without a listener prefix.
    """

    release: str
    text: str
    config: str = ""


def _convert_notice(name: str) -> list[Notice]:
    """Return one notice for each config that the planner's notice reads, with its text as a clause."""
    notice = table.NOTICES[name]
    clause = notice.text[0].lower() + notice.text[1:].removesuffix(".")
    configs = [condition.name for condition in notice.affects if isinstance(condition, NodeConfig)]
    return [Notice(notice.release, clause, config) for config in configs or [""]]


_NAMES = ("java", "log4j", "old-clients", "future-timestamps", "oauth-urls", "jmx-reporter", "assignor-names")
NOTICES = tuple(notice for name in _NAMES for notice in _convert_notice(name))
