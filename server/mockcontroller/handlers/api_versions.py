"""ApiVersions, key 18, versions 0–5 (4.4; 0–4 before), every listener. KIP-511, KIP-584, KIP-1022, KIP-1242.

Errors:

* UNSUPPORTED_VERSION (35) for a version outside the range. The response is in version 0, and lists only ApiVersions.
* INVALID_REQUEST (42) if the name or version of the client's software is invalid (from version 3 on), or if only one of
  ClusterId and NodeId is set (version 5).

A broker's listener has some differences:

* REBOOTSTRAP_REQUIRED (129) if ClusterId or NodeId is that of another node. Controllers don't compare them.
* Produce is advertised from version 0, although it is accepted only from version 3. Old clients would give up
  otherwise.
* A forwarded API has only the versions that the active controller serves too.
* The epoch of the finalized features advances with each record.

The response comes from the committed image. Finalized features are sorted by name after metadata.version; Kafka uses
hash order. Supported features are the release's, so the decommission marker never appears.
"""

from __future__ import annotations

import re
from collections.abc import Mapping

from kafkaproto.kraft.controller_rules.release_changes import IGNORED_KRAFT_VERSION_RECORD
from kafkaproto.messages import ApiVersionsRequest, ApiVersionsResponse
from kafkaproto.messages.api_versions_response import ApiVersion, FinalizedFeatureKey, SupportedFeatureKey
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import KRAFT_VERSION, is_since
from mockcontroller.broker_role.forwarding import intersect_api_versions
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.identification import MOCK_TAG
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState

SOFTWARE_FIRST_VERSION = 3
"""From this version on, the request names the client's software."""
MINIMUM_ZERO_FIRST_VERSION = 4
"""Features with a minimum level of 0 are listed from this version on; older clients fail on them (KAFKA-17492)."""
DESTINATION_FIRST_VERSION = 5
"""From this version on, the request may name the cluster and the node that the client expects to reach."""

_NO_NODE_ID = -1
_OLDEST_ACCEPTED_PRODUCE_VERSION = 3
_SOFTWARE_PATTERN = re.compile(r"[a-zA-Z0-9](?:[a-zA-Z0-9.-]*[a-zA-Z0-9])?")


@reads(ApiKey.API_VERSIONS)
@reads(ApiKey.API_VERSIONS, listener="broker")
def api_versions(node: NodeState, context: RequestContext) -> ReadResult:
    """Return the node's APIs and supported features, and the cluster's finalized features."""
    request = context.request.body
    assert isinstance(request, ApiVersionsRequest)
    version = context.request.api_version
    at_broker = context.client.kind == "broker"
    version_ranges = intersect_api_versions(node) if at_broker else node.gates["controller"]

    if context.unsupported_version:
        lowest, highest = version_ranges[ApiKey.API_VERSIONS]
        supported = ApiVersion(api_key=int(ApiKey.API_VERSIONS), min_version=lowest, max_version=highest)
        response = ApiVersionsResponse(error_code=int(ErrorCode.UNSUPPORTED_VERSION), api_keys=[supported])
        return ReadResult(response, version=0)
    if not _is_valid(request, version):
        return ReadResult(ApiVersionsResponse(error_code=int(ErrorCode.INVALID_REQUEST)))
    if at_broker and request.node_id != _NO_NODE_ID:
        is_expected_node = request.cluster_id == node.cluster_id and request.node_id == node.node_id
        if not is_expected_node:
            return ReadResult(ApiVersionsResponse(error_code=int(ErrorCode.REBOOTSTRAP_REQUIRED)))

    supported_features = [
        SupportedFeatureKey(name=name, min_version=lowest, max_version=highest)
        for name, (lowest, highest) in node.facts.feature_ranges().items()
        if lowest > 0 or version >= MINIMUM_ZERO_FIRST_VERSION
    ]
    finalized_features = [
        FinalizedFeatureKey(name=name, max_version_level=level, min_version_level=level)
        for name, level in _collect_finalized_levels(node).items()
    ]
    features_epoch = node.committed.end_offset - 1 if at_broker else node.committed.features.epoch
    echoed_tags = (MOCK_TAG,) if MOCK_TAG in request.unknown_tagged_fields else ()
    response = ApiVersionsResponse(
        api_keys=_list_advertised_apis(version_ranges),
        supported_features=supported_features,
        finalized_features_epoch=features_epoch,
        finalized_features=finalized_features,
        unknown_tagged_fields=echoed_tags,
    )
    return ReadResult(response)


def _is_valid(request: ApiVersionsRequest, version: int) -> bool:
    if version >= SOFTWARE_FIRST_VERSION:
        if not _SOFTWARE_PATTERN.fullmatch(request.client_software_name):
            return False
        if not _SOFTWARE_PATTERN.fullmatch(request.client_software_version):
            return False
    if version >= DESTINATION_FIRST_VERSION:
        has_cluster_id = request.cluster_id is not None
        has_node_id = request.node_id != _NO_NODE_ID
        return has_cluster_id == has_node_id
    return True


def _list_advertised_apis(version_ranges: Mapping[int, tuple[int, int]]) -> list[ApiVersion]:
    apis = []
    for key, (lowest, highest) in version_ranges.items():
        if lowest == _OLDEST_ACCEPTED_PRODUCE_VERSION and key == ApiKey.PRODUCE:
            # Old clients give up unless Produce is advertised from version 0.
            lowest = 0
        apis.append(ApiVersion(api_key=key, min_version=lowest, max_version=highest))
    return apis


def _collect_finalized_levels(node: NodeState) -> dict[str, int]:
    if node.committed.features.metadata_version is None:
        # A node that has read no metadata.version knows nothing of features, kraft.version included.
        return {}
    levels = dict(node.committed.features)
    if is_since(node.config.release, IGNORED_KRAFT_VERSION_RECORD):
        # Only 3.9 reports a FeatureLevelRecord of kraft.version, which has no effect on the quorum.
        levels.pop(KRAFT_VERSION, None)
    if node.committed.quorum.kraft_version > 0:
        levels[KRAFT_VERSION] = node.committed.quorum.kraft_version
    return levels
