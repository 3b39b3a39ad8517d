"""An in-memory cluster that responds to every request with which the upgrade planner inspects a cluster."""

from kafkaproto.messages import (
    ApiVersionsResponse,
    DescribeClusterResponse,
    DescribeConfigsResponse,
    DescribeLogDirsResponse,
    DescribeQuorumResponse,
    FetchResponse,
    ListPartitionReassignmentsResponse,
    MetadataResponse,
    RegisterBrokerRecord,
    UpdateFeaturesResponse,
)
from kafkaproto.messages.api_versions_response import FinalizedFeatureKey
from kafkaproto.messages.describe_configs_response import DescribeConfigsResult
from kafkaproto.messages.describe_quorum_response import ReplicaState
from kafkaproto.messages.register_broker_record import BrokerEndpoint
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION
from kafkaupgrade import inspect_cluster_async
from tests.support.client.scripted import build_api_keys
from tests.support.client.scripted_cluster import (
    BROKER_ADDRESS,
    BROKER_ID,
    DENIED,
    FOLLOWER,
    FOLLOWER_ID,
    LEADER,
    LEADER_ID,
    NOW_MS,
    THIRD,
    THIRD_ID,
    ScriptedCluster,
)
from tests.support.kraft.metadata_directories import build_feature
from tests.support.upgrade.descriptions import NEVER

# Levels of metadata.version.
LEVEL_3_9 = 21
LEVEL_4_0 = 25

NO_LEADER = -1
LEADER_WAIT_S = 5
"""How long an inspection waits for a leader."""
VOTER_LIST = f"{LEADER_ID}@{LEADER},{FOLLOWER_ID}@{FOLLOWER},{THIRD_ID}@{THIRD}"

_DENIALS = {
    ApiKey.DESCRIBE_CLUSTER: DescribeClusterResponse(error_code=DENIED),
    ApiKey.DESCRIBE_CONFIGS: DescribeConfigsResponse(results=[DescribeConfigsResult(error_code=DENIED)]),
    ApiKey.DESCRIBE_QUORUM: DescribeQuorumResponse(error_code=DENIED),
    ApiKey.FETCH: FetchResponse(error_code=DENIED),
    ApiKey.UPDATE_FEATURES: UpdateFeaturesResponse(error_code=DENIED),
}


class LiveCluster(ScriptedCluster):
    """A static quorum at 3.9-IV0, with controllers at LEADER, FOLLOWER and THIRD, and a broker at BROKER_ADDRESS.

    Each replica fetches between two DescribeQuorum requests, unless it is in ``silent_ids``. ``notices`` collects the
    messages that an inspection has for the operator.
    """

    def __init__(self, nursery):
        super().__init__(nursery)
        self.silent_ids = set()
        self.notices = []
        self._now_ms = NOW_MS
        self.commit(build_feature(level=LEVEL_3_9))
        self.report_levels({METADATA_VERSION: LEVEL_3_9, KRAFT_VERSION: 0})
        self.script(BROKER_ADDRESS, ApiKey.METADATA, MetadataResponse())
        self.script(BROKER_ADDRESS, ApiKey.DESCRIBE_LOG_DIRS, DescribeLogDirsResponse())
        self.script(BROKER_ADDRESS, ApiKey.LIST_PARTITION_REASSIGNMENTS, ListPartitionReassignmentsResponse())
        self.script(LEADER, ApiKey.UPDATE_FEATURES, UpdateFeaturesResponse())

    def report_levels(self, levels, epoch=1):
        """Make every node report these finalized levels in ApiVersions."""
        features = [FinalizedFeatureKey(name=name, max_version_level=level) for name, level in levels.items()]
        for address, node in self.endpoints.items():
            response = ApiVersionsResponse(
                api_keys=build_api_keys(node.apis), finalized_features=features, finalized_features_epoch=epoch
            )
            self.script(address, ApiKey.API_VERSIONS, response)

    def deny(self, api_key):
        """Make every node deny the permission for an API."""
        for address in self.endpoints:
            self.script(address, api_key, _DENIALS[api_key])

    def stop(self, *addresses):
        """Make connections to these addresses fail."""
        for address in addresses:
            del self.endpoints[address]

    def register_broker(self, *, fenced=False):
        """Register the broker in the log, and let it fetch."""
        endpoint = BrokerEndpoint(name="INTERNAL", host=BROKER_ADDRESS.host, port=BROKER_ADDRESS.port)
        self.commit(RegisterBrokerRecord(broker_id=BROKER_ID, end_points=[endpoint], fenced=fenced))
        self.observers.append(ReplicaState(replica_id=BROKER_ID))

    async def inspect(self, *bootstrap, **options):
        """Inspect with bootstrap servers if the address is the broker's, or else with bootstrap controllers."""
        bootstrap_option = "bootstrap_servers" if BROKER_ADDRESS in bootstrap else "bootstrap_controllers"
        defaults = {bootstrap_option: bootstrap, "leader_wait_s": LEADER_WAIT_S}
        return await inspect_cluster_async(connect=self.connect, on_notice=self.notices.append, **(defaults | options))

    def _describe_quorum(self, node_id, request):
        """Advance the clock, and let the replicas fetch before the leader responds."""
        self._now_ms += 1
        for replica in (*self.voters, *self.observers):
            replica.last_fetch_timestamp = NEVER if replica.replica_id in self.silent_ids else self._now_ms
            replica.last_caught_up_timestamp = replica.last_fetch_timestamp
            replica.log_end_offset = self.high_watermark
        return super()._describe_quorum(node_id, request)
