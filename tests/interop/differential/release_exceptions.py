"""What the comparison with Kafka 3.9 and 4.0 excludes, in addition to `controller_exceptions`."""

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.controller_rules.release_changes import GROUP_CONFIGS
from kafkaproto.messages import AlterConfigsRequest, UnregisterBrokerRequest
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import is_since
from tests.interop.differential.exceptions import AllowedDifference

SKIPPED_RESOURCE_TYPES = {
    # Kafka 3.9 fails on some values of client metrics subscriptions with UNKNOWN_SERVER_ERROR.
    "3.9": {ConfigResourceType.CLIENT_METRICS},
    # The Maven dependencies of Kafka 4.0 lack Log4j, so the real node fails on loggers.
    "4.0": {ConfigResourceType.BROKER_LOGGER},
}
"""By release, the types of config resource that are not compared."""


def is_skipped(request, release):
    """Whether a request cannot be compared on this release."""
    resources = getattr(request, "resources", ())
    if any(resource.resource_type in SKIPPED_RESOURCE_TYPES.get(release, ()) for resource in resources):
        return True
    if is_since(release, GROUP_CONFIGS) or not isinstance(request, AlterConfigsRequest):
        return False
    # A controller never responds if two resources of an unknown type have one name; see docs/dev/upstream-defects.md.
    groups = [resource.resource_name for resource in resources if resource.resource_type == ConfigResourceType.GROUP]
    return len(set(groups)) < len(groups)


def _summarize_api_versions(response):
    """Omit what Kafka 4.0 changed in an ApiVersions response: the minimum versions, and ControlledShutdown."""
    kept_apis = [api for api in response["apiKeys"] if api["apiKey"] != ApiKey.CONTROLLED_SHUTDOWN]
    return {
        "error code": response["errorCode"],
        "maximum versions": [(api["apiKey"], api["maxVersion"]) for api in kept_apis],
        "supported features": sorted(response.get("supportedFeatures", ()), key=str),
        "finalized features": sorted(response.get("finalizedFeatures", ()), key=str),
    }


def _differs_only_in_removed_versions(difference):
    if "apiKeys" not in difference.real:
        return False
    return _summarize_api_versions(difference.real) == _summarize_api_versions(difference.mock)


def _differs_only_in_unregister_message(difference):
    has_same_error_code = len(difference.error_codes) == 1
    return isinstance(difference.message, UnregisterBrokerRequest) and has_same_error_code


def _rejects_several_features(difference):
    rejected_updates = {rejection.update for rejection in difference.rejections}
    return difference.error_codes == {ErrorCode.INVALID_UPDATE_VERSION} and len(rejected_updates) > 1


REMOVED_VERSIONS = AllowedDifference(
    name="removed API versions",
    reason="the mock serves only what 4.0 kept",
    matches=_differs_only_in_removed_versions,
)
NO_MESSAGE = AllowedDifference(
    name="UnregisterBroker's error message",
    reason="it is empty before 4.1",
    matches=_differs_only_in_unregister_message,
)
FIRST_REJECTION = AllowedDifference(
    name="which of several rejected features is named",
    reason="4.0 may check them in another order",
    matches=_rejects_several_features,
)
RELEASE_DIFFERENCES = {"3.9": (REMOVED_VERSIONS, NO_MESSAGE), "4.0": (NO_MESSAGE, FIRST_REJECTION)}
