"""Selects from the records of a running mock's log."""

from __future__ import annotations

from kafkaproto.messages import (
    VotersRecord,
)
from kafkaproto.messages.voters_record import Voter
from mockcontroller import MockController


def list_record_names(mock: MockController) -> list[str]:
    return [record.NAME for record in mock.records]


def get_voters(mock: MockController) -> list[Voter]:
    """Return the voters of the latest VotersRecord."""
    return [record for record in mock.records if isinstance(record, VotersRecord)][-1].voters
