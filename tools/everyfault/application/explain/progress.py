"""Describes how far an application has come in a run, for an error or a warning."""

from __future__ import annotations

from collections.abc import Iterator
from http import HTTPStatus
from typing import TYPE_CHECKING

from everyfault.application.model.transfers import WriteState
from kafkaproto.common.wording import format_count, format_list, format_names

if TYPE_CHECKING:
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.model.transfers import Commit

_MAX_ROUTES = 4


def describe_progress(ledger: Ledger) -> Iterator[str]:
    """Yield lines that say how many records the application has fetched, written and committed.

    Further lines say when each kind of activity last happened, which partitions were never fetched, and whether a
    commit has moved an offset backwards.
    """
    inputs = ledger.input_records
    stored_writes = [write for write in ledger.writes if write.state is WriteState.ACKNOWLEDGED]
    line_count = len(ledger.lines) if ledger.outputs.has_command else 0
    written_count = sum(len(write.entries) for write in stored_writes) + len(ledger.http_output) + line_count
    yield (
        f"it has fetched {sum(map(ledger.is_fetched, inputs)):,} of {format_count(len(inputs), 'input record')}, "
        f"written {written_count:,} and committed {sum(map(ledger.is_committed, inputs)):,}"
    )
    times = {
        "fetch of records": [fetch.time for fetch in ledger.fetches],
        "write": [write.time for write in stored_writes],
        "call": [call.wall_time for log in ledger.call_logs for call in log.calls],
        "commit of a new offset": [commit.time for commit in _list_advances(ledger)],
    }
    last_times = sorted((max(values), name) for name, values in times.items() if values)
    if len(last_times) > 1:
        start_time = ledger.attempts[0].start_time
        clauses = [f"its last {name} was at {time - start_time:.1f} s" for time, name in last_times]
        yield f"counted from its start, {', and '.join(clauses)}"
    partitions = {(record.topic, record.entry.partition) for record in inputs}
    partitions -= {(record.topic, record.entry.partition) for record in inputs if ledger.is_fetched(record)}
    if partitions:
        names = [f"{topic}-{index}" for topic, index in sorted(partitions)]
        yield f"it never fetched a record of {format_names('partition', names)}"
    if rewind := describe_rewind(ledger):
        yield rewind


def describe_responses(ledger: Ledger) -> Iterator[str]:
    """Yield a line with the responses of ``--output-http`` that may have kept an application from its work."""
    for log in ledger.call_logs:
        is_stand_in = log.dependency.target is None
        routes = []
        for (route, status), count in sorted(log.statuses.items(), key=lambda item: not item[0][0].startswith("GET")):
            request = route.replace(":", " ", 1)
            if is_stand_in:
                routes.append(f"{request} ({format_count(count, 'time')})")
            elif status is None or status >= HTTPStatus.MULTIPLE_CHOICES:
                routes.append(f"{request} ({status or 'no response'}, {format_count(count, 'time')})")
        if routes and is_stand_in:
            yield f"the stand-in of --output-http has responded with {{}} to {format_list(routes, _MAX_ROUTES)}"
        elif routes:
            yield f"these requests to {log.dependency.target} got no status of 2xx: {format_list(routes, _MAX_ROUTES)}"


def describe_rewind(ledger: Ledger) -> str | None:
    """Return a clause if a group's last commit for a partition is lower than an earlier commit, or else ``None``."""
    highest = {_locate(commit): len(commit.offsets) for commit in _list_advances(ledger)}
    last_commits = {_locate(commit): commit for commit in ledger.commits if commit.group is not None}
    for place, commit in last_commits.items():
        if len(commit.offsets) < highest.get(place, 0):
            partition = f"{commit.topic}-{commit.partition}"
            return f"{commit.point} moved the offset of {partition} back from {highest[place]} to {len(commit.offsets)}"
    return None


def _list_advances(ledger: Ledger) -> list[Commit]:
    """Return the commits that have raised the offset of a group."""
    highest: dict[object, int] = {}
    advances = []
    for commit in ledger.commits:
        if commit.group is not None and len(commit.offsets) > highest.get(_locate(commit), 0):
            highest[_locate(commit)] = len(commit.offsets)
            advances.append(commit)
    return advances


def _locate(commit: Commit) -> object:
    return commit.group, commit.topic, commit.partition
