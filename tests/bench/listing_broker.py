"""``python -m tests.bench.listing_broker SIZE NODES``: a scripted broker for the benchmark of admin clients.

Each listing has SIZE entries, and DescribeCluster has NODES brokers. The broker keeps no state, so a client can repeat
a change and get the same response. A topic exists already if its name begins with `EXISTING`.
"""

import json
import sys
import threading
import uuid

from kafkaproto import messages
from kafkaproto.common.constants import (
    METADATA_TOPIC,
    AclOperation,
    AclPermission,
    AclResourceType,
    ConfigResourceType,
    ConfigSource,
    PatternType,
)
from kafkaproto.messages import describe_client_quotas_response, describe_quorum_response
from kafkaproto.messages.api_versions_response import ApiVersion
from kafkaproto.messages.create_acls_response import AclCreationResult
from kafkaproto.messages.create_partitions_response import CreatePartitionsTopicResult
from kafkaproto.messages.create_topics_response import CreatableTopicConfigs, CreatableTopicResult
from kafkaproto.messages.delete_acls_response import DeleteAclsFilterResult, DeleteAclsMatchingAcl
from kafkaproto.messages.delete_topics_response import DeletableTopicResult
from kafkaproto.messages.describe_acls_response import AclDescription, DescribeAclsResource
from kafkaproto.messages.describe_cluster_response import DescribeClusterBroker
from kafkaproto.messages.describe_configs_response import (
    DescribeConfigsResourceResult,
    DescribeConfigsResult,
    DescribeConfigsSynonym,
)
from kafkaproto.messages.describe_user_scram_credentials_response import (
    CredentialInfo,
    DescribeUserScramCredentialsResult,
)
from kafkaproto.messages.incremental_alter_configs_response import AlterConfigsResourceResponse
from kafkaproto.messages.list_config_resources_response import ConfigResource
from kafkaproto.messages.list_groups_response import ListedGroup
from kafkaproto.messages.metadata_response import (
    MetadataResponseBroker,
    MetadataResponsePartition,
    MetadataResponseTopic,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.schema.config_facts import config_facts
from kafkaproto.schema.model import MessageKind
from tests.support.client.scripted import CLUSTER_ID, SCHEMAS, ScriptedNode, serve_over_tcp

EXISTING = "existing"
BROKER_ID = 1
_PARTITIONS = 3
_ACLS_PER_RESOURCE = 2


def list_names(prefix, size):
    """Return distinct names out of order, as Kafka's hash tables list them."""
    return sorted((f"{prefix}-{number}" for number in range(size)), key=lambda name: name[::-1])


class ListingBroker:
    """Has a method for each API that it serves, named after the API. The method takes the request's body."""

    def __init__(self, size, node_count):
        self.size = size
        self.node_count = node_count
        self.address = None

    def metadata(self, request):
        names = list_names("topic", self.size) if request.topics is None else [topic.name for topic in request.topics]
        partitions = [
            MetadataResponsePartition(
                partition_index=index, leader_id=BROKER_ID, leader_epoch=0, replica_nodes=[1, 2, 3], isr_nodes=[1, 2, 3]
            )
            for index in range(_PARTITIONS)
        ]
        return messages.MetadataResponse(
            brokers=[MetadataResponseBroker(node_id=BROKER_ID, host=self.address.host, port=self.address.port)],
            cluster_id=CLUSTER_ID,
            controller_id=BROKER_ID,
            topics=[MetadataResponseTopic(name=name, topic_id=uuid.uuid4(), partitions=partitions) for name in names],
        )

    def describe_cluster(self, request):
        # No client dials the other brokers, whose ports only have to differ.
        brokers = [DescribeClusterBroker(broker_id=BROKER_ID, host=self.address.host, port=self.address.port)]
        for node_id in range(BROKER_ID + 1, BROKER_ID + self.node_count):
            brokers.append(DescribeClusterBroker(broker_id=node_id, host="broker.invalid", port=node_id))
        return messages.DescribeClusterResponse(cluster_id=CLUSTER_ID, controller_id=BROKER_ID, brokers=brokers)

    def describe_quorum(self, request):
        voter, *observers = (
            describe_quorum_response.ReplicaState(replica_id=node_id, replica_directory_id=uuid.uuid4())
            for node_id in range(self.size + 1)
        )
        partition = describe_quorum_response.PartitionData(current_voters=[voter], observers=observers)
        topic = describe_quorum_response.TopicData(topic_name=METADATA_TOPIC, partitions=[partition])
        return messages.DescribeQuorumResponse(topics=[topic])

    def create_topics(self, request):
        # Kafka returns all configs of a new topic.
        configs = [
            CreatableTopicConfigs(name=name, value="1", config_source=ConfigSource.DEFAULT_CONFIG)
            for name in config_facts("topic")
        ]
        results = []
        for topic in request.topics:
            result = CreatableTopicResult(name=topic.name, error_message=None, configs=[])
            if topic.name.startswith(EXISTING):
                result.error_code = ErrorCode.TOPIC_ALREADY_EXISTS
                result.error_message = f"There is already a topic named {topic.name}"
            else:
                result.configs = configs
            results.append(result)
        return messages.CreateTopicsResponse(topics=results)

    def create_partitions(self, request):
        results = [CreatePartitionsTopicResult(name=topic.name) for topic in request.topics]
        return messages.CreatePartitionsResponse(results=results)

    def delete_topics(self, request):
        names = request.topic_names or [topic.name for topic in request.topics]
        return messages.DeleteTopicsResponse(responses=[DeletableTopicResult(name=name) for name in names])

    def create_acls(self, request):
        return messages.CreateAclsResponse(results=[AclCreationResult(error_message=None) for _ in request.creations])

    def describe_acls(self, request):
        acls = [
            AclDescription(
                principal=f"User:{user}", host="*", operation=AclOperation.READ, permission_type=AclPermission.ALLOW
            )
            for user in list_names("user", _ACLS_PER_RESOURCE)
        ]
        resources = [
            DescribeAclsResource(
                resource_type=AclResourceType.TOPIC, resource_name=name, pattern_type=PatternType.LITERAL, acls=acls
            )
            for name in list_names("topic", self.size // _ACLS_PER_RESOURCE)
        ]
        return messages.DescribeAclsResponse(resources=resources)

    def delete_acls(self, request):
        results = []
        for selector in request.filters:
            match = DeleteAclsMatchingAcl(
                resource_type=selector.resource_type_filter,
                resource_name=selector.resource_name_filter,
                pattern_type=selector.pattern_type_filter,
                principal=selector.principal_filter,
                host=selector.host_filter,
                operation=selector.operation,
                permission_type=selector.permission_type,
            )
            results.append(DeleteAclsFilterResult(matching_acls=[match]))
        return messages.DeleteAclsResponse(filter_results=results)

    def describe_configs(self, request):
        (resource,) = request.resources
        source = ConfigSource.DYNAMIC_TOPIC_CONFIG
        configs = [
            DescribeConfigsResourceResult(
                name=name,
                value="1",
                config_source=source,
                synonyms=[DescribeConfigsSynonym(name=name, value="1", source=source)],
            )
            for name in list_names("config", self.size)
        ]
        result = DescribeConfigsResult(
            resource_type=resource.resource_type, resource_name=resource.resource_name, configs=configs
        )
        return messages.DescribeConfigsResponse(results=[result])

    def incremental_alter_configs(self, request):
        (resource,) = request.resources
        result = AlterConfigsResourceResponse(
            resource_type=resource.resource_type, resource_name=resource.resource_name
        )
        return messages.IncrementalAlterConfigsResponse(responses=[result])

    def list_config_resources(self, request):
        resources = [
            ConfigResource(resource_name=name, resource_type=ConfigResourceType.GROUP)
            for name in list_names("group", self.size)
        ]
        return messages.ListConfigResourcesResponse(config_resources=resources)

    def list_groups(self, request):
        groups = [
            ListedGroup(group_id=name, protocol_type="consumer", group_state="Stable", group_type="classic")
            for name in list_names("group", self.size)
        ]
        return messages.ListGroupsResponse(groups=groups)

    def describe_user_scram_credentials(self, request):
        credentials = [CredentialInfo(mechanism=2, iterations=4096)]
        results = [
            DescribeUserScramCredentialsResult(user=name, credential_infos=credentials)
            for name in list_names("user", self.size)
        ]
        return messages.DescribeUserScramCredentialsResponse(results=results)

    def describe_client_quotas(self, request):
        values = [describe_client_quotas_response.ValueData(key="producer_byte_rate", value=1e6)]
        entries = [
            describe_client_quotas_response.EntryData(
                entity=[describe_client_quotas_response.EntityData(entity_type="user", entity_name=name)], values=values
            )
            for name in list_names("user", self.size)
        ]
        return messages.DescribeClientQuotasResponse(entries=entries)

    def update_features(self, request):
        return messages.UpdateFeaturesResponse()

    def api_versions(self, request):
        # kafka-python derives the broker's release from all of its APIs, so those without a method are listed too.
        api_keys = [
            ApiVersion(
                api_key=schema.api_key,
                min_version=schema.valid_versions.lowest,
                max_version=schema.valid_versions.highest,
            )
            for schema in map(SCHEMAS.schema, SCHEMAS.names)
            if schema.kind is MessageKind.REQUEST and "broker" in schema.listeners and schema.valid_versions
        ]
        return messages.ApiVersionsResponse(api_keys=[api for api in api_keys if api.api_key not in _TELEMETRY])

    def respond(self, request):
        return getattr(self, ApiKey(request.api_key).name.lower())(request.body)


_TELEMETRY = (ApiKey.GET_TELEMETRY_SUBSCRIPTIONS, ApiKey.PUSH_TELEMETRY)
"""A client would call these by itself."""


def main():
    broker = ListingBroker(*map(int, sys.argv[1:]))
    with serve_over_tcp(ScriptedNode(handlers=dict.fromkeys(ApiKey, broker.respond))) as (broker.address,):
        print(json.dumps({"bootstrap_controller": str(broker.address)}), flush=True)
        threading.Event().wait()


if __name__ == "__main__":
    main()
