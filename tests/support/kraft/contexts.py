"""Builds images and contexts for feature validation, and validates updates in them."""

from __future__ import annotations

from kafkaproto.kraft.controller_rules.features import Cause, FeatureContext, Rejection, Update, find_rejections
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.kraft.metadata.log import InMemoryLog, PendingBatch
from kafkaproto.messages import (
    FeatureLevelRecord,
    RegisterBrokerRecord,
    RegisterControllerRecord,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.register_broker_record import BrokerFeature
from kafkaproto.messages.register_controller_record import ControllerFeature
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, METADATA_VERSION, release_facts

ACTIVE = 3000
"""The id of the active controller."""
LEVEL_3_9_IV0 = 21
ELR = "eligible.leader.replicas.version"
Ranges = dict[str, tuple[int, int]]
"""The lowest and highest supported level of each feature."""
UpdateFields = tuple[str, int] | tuple[str, int, int]
"""A feature, a level and optionally an upgrade type."""
RANGES_4_0: Ranges = release_facts("4.0").feature_ranges()
RANGES_4_4: Ranges = release_facts("4.4").feature_ranges()


def build_image(*messages: Message, metadata_version: int = LEVEL_3_9_IV0, **levels: int) -> Image:
    """Replay feature levels and then ``messages`` into an image. ``share=1`` sets share.version to 1."""
    log = InMemoryLog()
    finalized = [FeatureLevelRecord(name=METADATA_VERSION, feature_level=metadata_version)]
    finalized += [FeatureLevelRecord(name=f"{name}.version", feature_level=level) for name, level in levels.items()]
    log.append(PendingBatch.data(*finalized, *messages), epoch=1, timestamp=0)
    image = Image()
    for batch in log:
        image.replay(batch)
    return image


def build_controller(controller_id: int, ranges: Ranges, *, marker: bool = False) -> RegisterControllerRecord:
    """Build a controller's registration. ``marker`` adds the pseudo-feature that marks it as decommissioned."""
    features = [
        ControllerFeature(name=name, min_supported_version=low, max_supported_version=high)
        for name, (low, high) in ranges.items()
    ]
    if marker:
        features.append(ControllerFeature(name=DECOMMISSION_MARKER, min_supported_version=1, max_supported_version=1))
    return RegisterControllerRecord(controller_id=controller_id, features=features)


def build_broker(broker_id: int, ranges: Ranges, *, fenced: bool = True) -> RegisterBrokerRecord:
    return RegisterBrokerRecord(
        broker_id=broker_id,
        fenced=fenced,
        features=[
            BrokerFeature(name=name, min_supported_version=low, max_supported_version=high)
            for name, (low, high) in ranges.items()
        ],
    )


def build_context(
    image: Image, release: str = "4.4", *, patched: bool = True, static_voters: tuple[int, ...] = ()
) -> FeatureContext:
    """Build the context in which ``ACTIVE`` validates updates. If ``patched``, it skips decommissioned controllers."""
    return FeatureContext(image, release_facts(release), ACTIVE, static_voters, patched=patched)


def list_rejections(context: FeatureContext, *updates: UpdateFields) -> list[Rejection]:
    """Validate the updates as one request."""
    return list(find_rejections(context, [Update(*update) for update in updates]))


def list_causes(context: FeatureContext, *updates: UpdateFields) -> list[tuple[str, Cause, int | None]]:
    """Validate the updates, and return the feature, cause and node id of each rejection."""
    rejections = list_rejections(context, *updates)
    return [(rejection.update.feature, rejection.cause, rejection.node_id) for rejection in rejections]
