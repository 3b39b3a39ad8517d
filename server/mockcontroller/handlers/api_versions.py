"""ApiVersions, key 18, versions 0–5 (4.4; 0–4 before), every listener. KIP-511, KIP-584, KIP-1022, KIP-1242.

Errors:

* UNSUPPORTED_VERSION (35) for a version outside the range. The response is in version 0, and lists only ApiVersions.
* INVALID_REQUEST (42) if the name or version of the client's software is invalid (from version 3 on), or if only one of
  ClusterId and NodeId is there (version 5).

A broker's listener has some differences:

* REBOOTSTRAP_REQUIRED (129) if ClusterId or NodeId is that of another node. Controllers don't compare them.
* Produce is listed from version 0 on, though it is taken from 3 on. Old clients would give up otherwise.
* The epoch of the finalized features moves with each record.

The response comes from the committed image. Finalized features are sorted by name after metadata.version; Kafka uses
hash order. Supported features are the release's, so the decommission marker never appears.
"""

from __future__ import annotations

import re

from kafkaproto.messages import ApiVersionsRequest, ApiVersionsResponse
from kafkaproto.messages.api_versions_response import ApiVersion, FinalizedFeatureKey, SupportedFeatureKey
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import KRAFT_VERSION, is_since
from mockcontroller.decisions.release_changes import KRAFT_ONLY
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.identification import MOCK_TAG
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState

SOFTWARE_FIRST_VERSION = 3
MINIMUM_ZERO_FIRST_VERSION = 4
"""Features with a minimum level of 0 are listed from this version on; older clients fail on them (KAFKA-17492)."""
DESTINATION_FIRST_VERSION = 5

_SOFTWARE = re.compile(r"[a-zA-Z0-9](?:[a-zA-Z0-9.-]*[a-zA-Z0-9])?")


@reads(ApiKey.API_VERSIONS)
@reads(ApiKey.API_VERSIONS, listener="broker")
def api_versions(node: NodeState, context: RequestContext) -> ReadResult:
    """The node's APIs and supported features, and the cluster's finalized features."""
    request, version = context.request.body, context.request.api_version
    assert isinstance(request, ApiVersionsRequest)
    at_broker = context.client.kind == "broker"
    gate = node.gates[context.client.kind]
    if context.unsupported_version:
        lowest, highest = gate[ApiKey.API_VERSIONS]
        own = ApiVersion(api_key=int(ApiKey.API_VERSIONS), min_version=lowest, max_version=highest)
        return ReadResult(ApiVersionsResponse(error_code=int(ErrorCode.UNSUPPORTED_VERSION), api_keys=[own]), version=0)
    if not _is_valid(request, version):
        return ReadResult(ApiVersionsResponse(error_code=int(ErrorCode.INVALID_REQUEST)))
    if at_broker and request.node_id != -1 and (request.cluster_id, request.node_id) != (node.cluster_id, node.node_id):
        return ReadResult(ApiVersionsResponse(error_code=int(ErrorCode.REBOOTSTRAP_REQUIRED)))
    return ReadResult(
        ApiVersionsResponse(
            api_keys=[
                ApiVersion(api_key=key, min_version=0 if (key, low) == (ApiKey.PRODUCE, 3) else low, max_version=high)
                for key, (low, high) in gate.items()
            ],
            supported_features=[
                SupportedFeatureKey(name=name, min_version=low, max_version=high)
                for name, (low, high) in node.facts.feature_ranges().items()
                if low > 0 or version >= MINIMUM_ZERO_FIRST_VERSION
            ],
            finalized_features_epoch=node.committed.end_offset - 1 if at_broker else node.committed.features.epoch,
            finalized_features=[
                FinalizedFeatureKey(name=name, max_version_level=level, min_version_level=level)
                for name, level in _finalized(node).items()
            ],
            unknown_tagged_fields=(MOCK_TAG,) if MOCK_TAG in request.unknown_tagged_fields else (),
        )
    )


def _is_valid(request: ApiVersionsRequest, version: int) -> bool:
    if version >= SOFTWARE_FIRST_VERSION and not (
        _SOFTWARE.fullmatch(request.client_software_name) and _SOFTWARE.fullmatch(request.client_software_version)
    ):
        return False
    return version < DESTINATION_FIRST_VERSION or (request.cluster_id is None) == (request.node_id == -1)


def _finalized(node: NodeState) -> dict[str, int]:
    if node.committed.features.metadata_version is None:
        # A node that has read no metadata.version knows nothing of features, kraft.version included.
        return {}
    levels = dict(node.committed.features)
    if is_since(node.config.release, KRAFT_ONLY):
        # Only 3.9 reports a FeatureLevelRecord of kraft.version, which has no effect on the quorum.
        levels.pop(KRAFT_VERSION, None)
    if node.committed.quorum.kraft_version > 0:
        levels[KRAFT_VERSION] = node.committed.quorum.kraft_version
    return levels
