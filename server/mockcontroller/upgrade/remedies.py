"""Commands of Kafka's tools as messages tell people to run them: complete, so that they can be copied."""

from __future__ import annotations

from kafkaproto.uuids import uuid_to_text
from mockcontroller.metadata.quorum import QuorumState
from mockcontroller.options.behaviour import Behaviour


def unregister_broker(broker_id: int | None) -> str:
    return f"kafka-cluster unregister --id {broker_id}"


def retire(behaviour: Behaviour, metadata_version: int, controller_id: int | None) -> str:
    """What takes the registration of a controller out of decisions. Empty if nothing does at this level."""
    if behaviour.deletes(metadata_version):
        return f"kafka-cluster unregister-controller --id {controller_id}"
    return f"kafka-cluster decommission-controller --controller-id {controller_id}" if behaviour.patched else ""


def upgrade_feature(feature: str, level: int) -> str:
    return f"kafka-features upgrade --feature {feature}={level}"


def remove_voter(quorum: QuorumState, voter_id: int | None) -> str:
    """For a voter of a dynamic quorum."""
    directory = next(uuid_to_text(voter.directory_id) for voter in quorum.recorded_voters if voter.voter_id == voter_id)
    return f"kafka-metadata-quorum remove-controller --controller-id {voter_id} --controller-directory-id {directory}"
