"""The report of ``kafka-upgrade clients``, as text, Markdown or JSON."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from typing import Any

from kafkaproto.common.wording import format_count, format_list, format_names
from kafkaupgrade.facts.client_evidence import ClientEvidence, EvidenceFile, Period, RejectedClient
from kafkaupgrade.facts.outcome import Outcome
from kafkaupgrade.text import document
from kafkaupgrade.text.document import Item, Section
from kafkaupgrade.text.phrases import format_period, format_time

_MAX_NAMES_IN_CELL = 3
_UNKNOWN = "unknown"
_LIMITS = (
    "These files miss a client that was idle or used other brokers, and one that fails for another reason than its API "
    "versions."
)


def judge_evidence(evidence: ClientEvidence) -> Outcome:
    """Return the outcome, in which a rejected client takes precedence over a file that was not checked."""
    if evidence.clients:
        return Outcome.BLOCKED
    return Outcome.PASSED if evidence.is_complete else Outcome.INCOMPLETE


def render_text(evidence: ClientEvidence, *, width: int | None = None) -> str:
    """Render the report as plain text. Without a terminal's ``width``, the verdict is one line."""
    body_width = width or document.WIDTH
    lines = document.wrap_paragraph(_describe_verdict(evidence), width)
    lines += document.wrap_paragraph(_describe_coverage(evidence), body_width)
    lines += document.render_text(_build_sections(evidence), body_width)
    return "\n".join(lines)


def render_markdown(evidence: ClientEvidence) -> str:
    """Render the report as Markdown."""
    lines = [f"**{_describe_verdict(evidence)}**", "", _describe_coverage(evidence)]
    return "\n".join([*lines, *document.render_markdown(_build_sections(evidence))])


def render_json(evidence: ClientEvidence) -> dict[str, Any]:
    """Render the report as a JSON object. docs/reference/client-evidence.md describes its keys."""
    outcome = judge_evidence(evidence)
    return {
        "verdict": _describe_verdict(evidence),
        "outcome": str(outcome),
        "blocked": outcome is Outcome.BLOCKED,
        "complete": evidence.is_complete,
        "release": evidence.release,
        "period": _render_period(evidence.period),
        "clients": list(map(_render_client, evidence.clients)),
        "files": list(map(_render_file, evidence.files)),
        "notChecked": _list_not_checked(evidence),
        "leftOut": _list_omissions(evidence),
    }


def _describe_verdict(evidence: ClientEvidence) -> str:
    subject = f"Kafka {evidence.release}"
    if evidence.clients:
        has_more = evidence.clients[-1].client_id is None
        count = f"{format_count(len(evidence.clients), 'client')}{' or more' if has_more else ''}"
        return f"{subject} will reject {count}."
    if evidence.is_complete:
        return f"{subject} will reject no client in these files."
    return f"The clients that {subject} will reject are not known: the check is incomplete."


def _describe_coverage(evidence: ClientEvidence) -> str:
    file_count = sum(file.kind is not None for file in evidence.files)
    if not file_count:
        return "No file has evidence. A plan prints the command that makes a broker log its requests."
    period = "of an unknown period" if evidence.period is None else format_period(*evidence.period)
    return f"The evidence is {format_count(file_count, 'file')}, with requests {period}. {_LIMITS}"


def _build_sections(evidence: ClientEvidence) -> list[Section]:
    client_header = ("CLIENT ID", "PRINCIPAL", "HOSTS", "API VERSIONS", "TOPICS OR GROUPS", "LAST SEEN")
    client_rows = list(map(_build_client_row, evidence.clients))
    file_rows = [_build_file_row(file) for file in evidence.files if file.kind is not None or not file.gaps]
    sections = [
        Section("Clients", rows=[client_header, *client_rows] if client_rows else []),
        Section("Not checked", list(map(Item, _list_not_checked(evidence)))),
        Section("Left out", list(map(Item, _list_omissions(evidence)))),
        Section("Files", rows=[("FILE", "KIND", "FROM", "TO"), *file_rows] if file_rows else []),
    ]
    return [section for section in sections if section.items or section.rows]


def _build_client_row(client: RejectedClient) -> Sequence[str]:
    resources = {"topic": client.topics, "group": client.groups}
    phrases = [format_names(noun, names, _MAX_NAMES_IN_CELL) for noun, names in resources.items() if names]
    return (
        client.label,
        client.principal or _UNKNOWN,
        format_list(client.hosts, _MAX_NAMES_IN_CELL) or _UNKNOWN,
        ", ".join(map(str, client.api_versions)),
        "; ".join([*phrases, *(["some names are omitted"] if client.omits_names else [])]) or "-",
        _UNKNOWN if client.last_seen is None else format_time(client.last_seen),
    )


def _build_file_row(file: EvidenceFile) -> Sequence[str]:
    if file.kind is None:
        return (file.name, "no requests", "-", "-")
    times = (_UNKNOWN, _UNKNOWN) if file.period is None else map(format_time, file.period)
    return (file.name, str(file.kind), *times)


def _list_not_checked(evidence: ClientEvidence) -> list[str]:
    return [f"{file.name}: {'; '.join(file.gaps)}." for file in evidence.files if file.gaps]


def _list_omissions(evidence: ClientEvidence) -> list[str]:
    return [f"{file.name}: {file.omission}." for file in evidence.files if file.omission]


def _render_client(client: RejectedClient) -> dict[str, object]:
    return {
        "clientId": client.client_id,
        "clientIdKnown": client.is_id_known,
        "principal": client.principal,
        "hosts": list(client.hosts),
        "apiVersions": [
            {"api": api.name, "apiKey": api.api_key, "version": api.version} for api in client.api_versions
        ],
        "topics": list(client.topics),
        "groups": list(client.groups),
        "omitsNames": client.omits_names,
        "lastSeen": _render_time(client.last_seen),
    }


def _render_file(file: EvidenceFile) -> dict[str, object]:
    kind = None if file.kind is None else str(file.kind)
    return {"name": file.name, "kind": kind, "period": _render_period(file.period), "complete": not file.gaps}


def _render_period(period: Period | None) -> dict[str, str | None] | None:
    return None if period is None else {"from": _render_time(period.start), "to": _render_time(period.end)}


def _render_time(time: datetime | None) -> str | None:
    return None if time is None else time.isoformat()
