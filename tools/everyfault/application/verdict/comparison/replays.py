"""Judges the requests to the user's own API, whose texts depend on what that API has stored.

After a fault, a correct application may send PATCH in place of a second POST. The API may also assign a record a
different id than in the baseline, which the application then puts into the path of its next request.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from itertools import filterfalse
from typing import TYPE_CHECKING

from everyfault.application.model.http_records import name_route

if TYPE_CHECKING:
    from everyfault.application.model.entries import Entry
    from everyfault.application.model.input_index import InputIndex
    from everyfault.application.verdict.accounting.differences import Change, Comparison


def allow_for_replays(
    comparison: Comparison, actual: Sequence[Entry], expected: Sequence[Entry], index: InputIndex
) -> Comparison:
    """Return the comparison without the unexpected HTTP requests that the state of the API explains.

    A further request for an input that was already delivered counts as a duplicate, whatever its text. A DELETE stays
    unexpected, since it may undo the delivery. A request that differs only in the ids in its path is accepted. The
    result lists the texts of both accepted kinds in ``unchecked_requests``.
    """
    renumbered = list(filter(_has_other_api_id, comparison.changes))
    changes = list(filterfalse(_has_other_api_id, comparison.changes))
    unexpected = comparison.unexpected - Counter(change.actual.text for change in renumbered)

    replacements = [change.actual for change in changes if change.is_replacement]
    undelivered_ids = index.find_ids(*replacements).union(*(record.ids for record in comparison.missing))
    delivered_ids = index.find_ids(*expected) - undelivered_ids
    # A request without an id may be a changed form of a missing one.
    lacks_untraced = not all(record.ids for record in comparison.missing)
    texts = {
        entry.text
        for entry in actual
        if not is_deletion(entry)
        if index.find_ids(entry) <= delivered_ids and (index.find_ids(entry) or not lacks_untraced)
    }
    texts.difference_update(entry.text for entry in replacements)
    replays = Counter({text: count for text, count in unexpected.items() if text in texts})
    return comparison._replace(
        duplicated=comparison.duplicated + replays,
        unexpected=unexpected - replays,
        changes=[change for change in changes if change.actual.text not in replays],
        unchecked_requests=[*replays, *(change.actual.text for change in renumbered)],
    )


def is_deletion(request: Entry) -> bool:
    """Return whether a request to ``--output-http`` has the method DELETE."""
    return (request.key or b"").startswith(b"DELETE ")


def _has_other_api_id(change: Change) -> bool:
    """Return whether a request differs from the baseline's request only in the ids in its URL path.

    The body must be equal, since a changed number there may be a wrong total.
    """
    if not change.is_replacement:
        return False
    keys = [entry.key or b"" for entry in (change.actual, change.usual)]
    has_same_query = len({key.partition(b"?")[2] for key in keys}) == 1
    return change.actual.value == change.usual.value and has_same_query and len(set(map(name_route, keys))) == 1
