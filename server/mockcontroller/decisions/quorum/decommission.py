"""The record that takes a controller's registration out of feature decisions.

It deletes the registration, or writes it again with the marker.
"""

from __future__ import annotations

from kafkaproto.messages import UnregisterControllerRecord
from kafkaproto.messages.base import Message
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, METADATA_VERSION, ReleaseFacts
from mockcontroller.metadata.registrations import ControllerRegistration, FeatureRange
from mockcontroller.options.behaviour import Behaviour

PERMISSIVE_HIGHEST = 2**15 - 1
"""Highest level that a registration can name."""
MARKER = FeatureRange(DECOMMISSION_MARKER, 1, 1)


def build_removal_record(
    registration: ControllerRegistration, behaviour: Behaviour, metadata_version: int, facts: ReleaseFacts
) -> Message | None:
    """The record that a node of that release and behaviour writes. ``None`` if the registration is marked already."""
    if behaviour.deletes(metadata_version):
        return UnregisterControllerRecord(controller_id=registration.controller_id)
    return (
        None if registration.decommissioned else mark_decommissioned(registration, behaviour.encoding, facts).record()
    )


def mark_decommissioned(
    registration: ControllerRegistration, encoding: str, facts: ReleaseFacts
) -> ControllerRegistration:
    """The registration as a node of that release marks it. Only its features change.

    Real features stay in their order, and the marker comes last. With ``A+G``, every feature that the writing release
    has gets a permissive range, and those that are missing are added before the marker. Then unpatched nodes find
    nothing that blocks an upgrade.

    No name is written twice. If the registration repeats a name, the last range counts, as on real nodes, which keep
    features in a map.
    """
    features = {feature.name: feature for feature in registration.features}
    if encoding == "A+G":
        ranges = facts.feature_ranges()
        for name in (METADATA_VERSION, *facts.features):
            features[name] = FeatureRange(name, ranges.get(name, (0, 0))[0], PERMISSIVE_HIGHEST)
    features.pop(MARKER.name, None)
    return registration._replace(features=(*features.values(), MARKER))
