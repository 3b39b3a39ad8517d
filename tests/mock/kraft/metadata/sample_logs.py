"""Builds metadata logs in memory, and replays them."""

from __future__ import annotations

import kafkaproto
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.kraft.metadata.log import InMemoryLog, PendingBatch
from kafkaproto.messages import RegisterControllerRecord
from kafkaproto.messages.base import Message
from kafkaproto.messages.register_controller_record import ControllerFeature


def build_log(*pending_batches: PendingBatch) -> InMemoryLog:
    log = InMemoryLog()
    for batch in pending_batches:
        log.append(batch, epoch=1, timestamp=0)
    return log


def replay(log: InMemoryLog) -> Image:
    image = Image()
    for batch in log:
        image.replay(batch)
    return image


def build_registration(
    controller_id: int, *features: tuple[str, int, int], **fields: object
) -> RegisterControllerRecord:
    """Build a registration whose features are given as ``(name, minimum, maximum)``."""
    return RegisterControllerRecord(
        controller_id=controller_id,
        features=[
            ControllerFeature(name=name, min_supported_version=low, max_supported_version=high)
            for name, low, high in features
        ],
        **fields,
    )


def encode_records(messages: list[Message]) -> list[str]:
    return [kafkaproto.encode(message, version=0).hex() for message in messages]
