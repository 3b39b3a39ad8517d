"""Finds out which controllers have the decommission patch."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from kafkaproto.client.node_probe import Probe
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import infer_release, is_since
from mockcontroller.decisions.release_changes import UNREGISTERS_CONTROLLERS
from mockcontroller.upgrade.facts import ClusterFacts

_FORK = "The controllers have the decommission patch"
_STOCK = "The nodes run stock Apache Kafka"


def add_patch_state(facts: ClusterFacts, declared: bool | None, probes: Mapping[int, Probe]) -> ClusterFacts:
    """A controller that does not show it is taken to be like the leader. The report states that assumption."""
    detected = {node_id: _detect(probe) for node_id, probe in probes.items() if declared is None}
    of_leader = declared
    if facts.quorum.leader_id in detected:
        of_leader = detected[facts.quorum.leader_id]
    controllers = []
    for node_id, controller in facts.controllers.items():
        own = detected.get(node_id)
        controllers.append(replace(controller, patched=bool(of_leader if own is None else own)))
    assumption = _describe(of_leader, is_declared=declared is not None)
    return replace(facts.with_controllers(*controllers), assumptions=(assumption, *facts.assumptions))


def _detect(probe: Probe) -> bool | None:
    """``None`` from the release on in which stock Kafka has the API too."""
    release = infer_release(probe.versions.supported_features)
    if release is None or is_since(release, UNREGISTERS_CONTROLLERS):
        return None
    return ApiKey.UNREGISTER_CONTROLLER in probe.versions.apis


def _describe(patched: bool | None, *, is_declared: bool) -> str:
    if is_declared:
        return f"{_FORK if patched else _STOCK}, as --behaviour says."
    if patched is None:
        return f"{_STOCK}. For the fork, pass --behaviour patched."
    if patched:
        return f"{_FORK}, and keep it: the active controller has API key 94."
    return f"{_STOCK}: the active controller does not have API key 94."
