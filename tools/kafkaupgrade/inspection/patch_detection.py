"""Finds out which controllers have the decommission patch."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from kafkaproto.client.node_probe import Probe
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import UNREGISTERS_CONTROLLERS, infer_release, is_since
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.members import find_release

_FORK = "The controllers have the decommission patch"
_STOCK = "The nodes run stock Apache Kafka"


def add_patch_state(facts: ClusterFacts, declared: bool | None, probes: Mapping[int, Probe]) -> ClusterFacts:
    """Add whether each controller has the patch, and the assumption that the report states about it.

    ``declared`` is the value of ``--behaviour``, which overrides detection. A controller whose state cannot be detected
    is assumed to be like the leader, unless the fork has no patch for its release.
    """
    detected: dict[int, bool | None] = {}
    if declared is None:
        detected = {node_id: _detect_patch(probe) for node_id, probe in probes.items()}
    leader_has_patch = declared
    if facts.quorum.leader_id in detected:
        leader_has_patch = detected[facts.quorum.leader_id]

    controllers = []
    for node_id, controller in facts.controllers.items():
        has_patch = detected.get(node_id)
        if has_patch is None:
            has_patch = bool(leader_has_patch)
        controller = replace(controller, patched=has_patch, keeps_patch=declared is True)
        controllers.append(replace(controller, patched=controller.has_patch_with(find_release(controller.ranges))))

    assumption = _describe_assumption(leader_has_patch, is_declared=declared is not None)
    return replace(facts.with_controllers(*controllers), assumptions=(assumption, *facts.assumptions))


def _detect_patch(probe: Probe) -> bool | None:
    """Return whether a controller has the patch, judging by its support for UnregisterController.

    Returns ``None`` if the release is unknown, or if stock Kafka of that release has the API too.
    """
    release = infer_release(probe.versions.supported_features)
    if release is None or is_since(release, UNREGISTERS_CONTROLLERS):
        return None
    return ApiKey.UNREGISTER_CONTROLLER in probe.versions.apis


def _describe_assumption(patched: bool | None, *, is_declared: bool) -> str:
    if is_declared and patched:
        return f"{_FORK} and keep it, as --behaviour says. The fork's own {UNREGISTERS_CONTROLLERS} does not have it."
    if is_declared:
        return f"{_STOCK}, as --behaviour says."
    if patched is None:
        hint = "Pass --behaviour patched only if both they and the target have it"
        return f"{_STOCK}, or another build without the decommission patch. {hint}."
    if patched:
        return f"{_FORK} until they run {UNREGISTERS_CONTROLLERS}: the active controller has API key 94."
    return f"{_STOCK}: the active controller does not have API key 94."
