"""Builds the record that excludes a controller's registration from feature decisions.

The record either deletes the registration, or writes it again with the decommission marker.
"""

from __future__ import annotations

from kafkaproto.kraft.controller_rules.behaviour import Behaviour
from kafkaproto.kraft.metadata.registrations import ControllerRegistration, FeatureRange
from kafkaproto.messages import UnregisterControllerRecord
from kafkaproto.messages.base import Message
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, METADATA_VERSION, ReleaseFacts

PERMISSIVE_HIGHEST = 2**15 - 1
"""The highest level that a registration can name, since levels are int16."""
MARKER = FeatureRange(DECOMMISSION_MARKER, lowest=1, highest=1)
"""The pseudo-feature that marks a registration as decommissioned."""


def build_removal_record(
    registration: ControllerRegistration, behaviour: Behaviour, metadata_version: int, facts: ReleaseFacts
) -> Message | None:
    """Build the record with which a node of that release and behaviour deletes or marks the registration.

    Returns ``None`` if the registration would be marked and already is.
    """
    if behaviour.deletes(metadata_version):
        return UnregisterControllerRecord(controller_id=registration.controller_id)
    if registration.decommissioned:
        return None
    return mark_decommissioned(registration, behaviour.encoding, facts).record()


def mark_decommissioned(
    registration: ControllerRegistration, encoding: str, facts: ReleaseFacts
) -> ControllerRegistration:
    """Return the registration as a node of that release marks it. Only its features change.

    Real features stay in their order, and the marker comes last. With the encoding ``A+G``, every feature of the
    writing release also gets a permissive range, and missing features are added before the marker. Unpatched nodes,
    which ignore the marker, then find nothing that blocks an upgrade.

    No name is written twice. If the registration repeats a name, the last range counts, as on real nodes, which keep
    features in a map.
    """
    features = {feature.name: feature for feature in registration.features}
    if encoding == "A+G":
        ranges = facts.feature_ranges()
        for name in (METADATA_VERSION, *facts.features):
            lowest, _ = ranges.get(name, (0, 0))
            features[name] = FeatureRange(name, lowest, PERMISSIVE_HIGHEST)
    features.pop(MARKER.name, None)
    return registration._replace(features=(*features.values(), MARKER))
