"""The same admin calls for this client, kafka-python and confluent-kafka.

Each class has a method for each call that its client offers. The method starts from plain names, builds the client's
arguments, waits for every result, and returns something whose length is the number of items.
"""

from contextlib import ExitStack

import confluent_kafka
import confluent_kafka.admin as confluent
import kafka.admin as pure

from kafkaproto.client import AclBinding, AclOperation, AclResourceType, ConfigResourceType, NewTopic
from kafkaproto.client.blocking import AdminClient

_CONFIGS = {
    "cleanup.policy": "compact",
    "compression.type": "zstd",
    "min.insync.replicas": "2",
    "retention.ms": "86400000",
    "segment.bytes": "268435456",
}
_TOPIC = "orders"
_PRINCIPAL = "User:alice"


class OwnCalls(ExitStack):
    NAME = "own"

    def __init__(self, address):
        super().__init__()
        self._admin = self.enter_context(AdminClient(bootstrap_servers=address))

    def create_topics(self, names):
        return self._admin.create_topics([NewTopic(name, 3, 3, _CONFIGS) for name in names])

    def create_partitions(self, names):
        return self._admin.create_partitions(dict.fromkeys(names, 6))

    def delete_topics(self, names):
        return self._admin.delete_topics(names)

    def describe_topics(self, names):
        return self._admin.describe_topics(names)

    def list_topics(self, names):
        return self._admin.list_topics()

    def create_acls(self, names):
        return self._admin.create_acls(self._build_acls(names))

    def delete_acls(self, names):
        return self._admin.delete_acls(self._build_acls(names))

    def describe_acls(self, names):
        return self._admin.describe_acls()

    def alter_configs(self, names):
        self._admin.alter_configs(_TOPIC, dict.fromkeys(names, "1"))
        return names

    def describe_configs(self, names):
        return self._admin.describe_configs(_TOPIC)

    def list_config_resources(self, names):
        return self._admin.list_config_resources(ConfigResourceType.GROUP)

    def list_groups(self, names):
        return self._admin.list_groups()

    def describe_scram_credentials(self, names):
        return self._admin.describe_scram_credentials()

    def describe_client_quotas(self, names):
        return self._admin.describe_client_quotas({}, any_name="user")

    def update_features(self, names):
        return self._admin.update_features(dict.fromkeys(names, 1))

    def describe_metadata_quorum(self, names):
        return self._admin.describe_metadata_quorum().observers

    def describe_cluster(self, names):
        return self._admin.describe_cluster().nodes

    def _build_acls(self, names):
        return [AclBinding(AclResourceType.TOPIC, name, _PRINCIPAL, AclOperation.READ) for name in names]


class KafkaPythonCalls(ExitStack):
    NAME = "kafka-python"

    def __init__(self, address):
        super().__init__()
        self._admin = pure.KafkaAdminClient(bootstrap_servers=address)
        self.callback(self._admin.close)

    def create_topics(self, names):
        topics = {name: {"num_partitions": 3, "replication_factor": 3, "configs": _CONFIGS} for name in names}
        return self._admin.create_topics(topics, raise_errors=False)["topics"]

    def create_partitions(self, names):
        return self._admin.create_partitions(dict.fromkeys(names, 6)).results

    def delete_topics(self, names):
        return self._admin.delete_topics(names)["topics"]

    def describe_topics(self, names):
        return self._admin.describe_topics(names)

    def list_topics(self, names):
        return self._admin.list_topics()

    def create_acls(self, names):
        return self._admin.create_acls(self._build_acls(pure.ACL, pure.ResourcePattern, names))["succeeded"]

    def delete_acls(self, names):
        return self._admin.delete_acls(self._build_acls(pure.ACLFilter, pure.ResourcePatternFilter, names))

    def describe_acls(self, names):
        pattern = pure.ResourcePatternFilter(pure.ResourceType.ANY, None, pure.ACLResourcePatternType.ANY)
        acls, _ = self._admin.describe_acls(
            pure.ACLFilter(None, None, pure.ACLOperation.ANY, pure.ACLPermissionType.ANY, pattern)
        )
        return acls

    def alter_configs(self, names):
        resource = pure.ConfigResource("TOPIC", _TOPIC, dict.fromkeys(names, "1"))
        # By default, the client would first describe the configs.
        self._admin.alter_configs([resource], raise_on_unknown=False)
        return names

    def describe_configs(self, names):
        resources = [pure.ConfigResource("TOPIC", _TOPIC)]
        return self._admin.describe_configs(resources, include_synonyms=True, config_filter="all")["topic"][_TOPIC]

    def list_config_resources(self, names):
        return self._admin.list_config_resources(["GROUP"])["group"]

    def list_groups(self, names):
        return self._admin.list_groups()

    def describe_scram_credentials(self, names):
        return self._admin.describe_user_scram_credentials()

    def update_features(self, names):
        return self._admin.update_features(dict.fromkeys(names, 1))

    def describe_metadata_quorum(self, names):
        return self._admin.describe_metadata_quorum()["topics"][0]["partitions"][0]["observers"]

    def describe_cluster(self, names):
        return self._admin.describe_cluster()["brokers"]

    def _build_acls(self, acl_class, pattern_class, names):
        return [
            acl_class(
                _PRINCIPAL,
                "*",
                pure.ACLOperation.READ,
                pure.ACLPermissionType.ALLOW,
                pattern_class(pure.ResourceType.TOPIC, name, pure.ACLResourcePatternType.LITERAL),
            )
            for name in names
        ]


class ConfluentCalls(ExitStack):
    """``describe_cluster`` is left out, since librdkafka starts a thread for each broker."""

    NAME = "confluent-kafka"

    def __init__(self, address):
        super().__init__()
        self._admin = confluent.AdminClient({"bootstrap.servers": address, "log_level": 0})
        self.callback(delattr, self, "_admin")

    def create_topics(self, names):
        futures = self._admin.create_topics([confluent.NewTopic(name, 3, 3, config=_CONFIGS) for name in names])
        return [future.exception() for future in futures.values()]

    def create_partitions(self, names):
        return _wait(self._admin.create_partitions([confluent.NewPartitions(name, 6) for name in names]))

    def delete_topics(self, names):
        return _wait(self._admin.delete_topics(names))

    def describe_topics(self, names):
        return _wait(self._admin.describe_topics(confluent_kafka.TopicCollection(names)))

    def list_topics(self, names):
        return self._admin.list_topics().topics

    def create_acls(self, names):
        return _wait(self._admin.create_acls(self._build_acls(confluent.AclBinding, names)))

    def delete_acls(self, names):
        return _wait(self._admin.delete_acls(self._build_acls(confluent.AclBindingFilter, names)))

    def describe_acls(self, names):
        return self._admin.describe_acls(
            confluent.AclBindingFilter("ANY", None, "ANY", None, None, "ANY", "ANY")
        ).result()

    def alter_configs(self, names):
        operation = confluent.AlterConfigOpType.SET
        entries = [confluent.ConfigEntry(name, "1", incremental_operation=operation) for name in names]
        resource = confluent.ConfigResource("TOPIC", _TOPIC, incremental_configs=entries)
        _wait(self._admin.incremental_alter_configs([resource]))
        return names

    def describe_configs(self, names):
        (configs,) = _wait(self._admin.describe_configs([confluent.ConfigResource("TOPIC", _TOPIC)]))
        return configs

    def list_groups(self, names):
        return self._admin.list_consumer_groups().result().valid

    def describe_scram_credentials(self, names):
        return self._admin.describe_user_scram_credentials().result()

    def _build_acls(self, acl_class, names):
        return [
            acl_class(
                confluent.ResourceType.TOPIC,
                name,
                confluent.ResourcePatternType.LITERAL,
                _PRINCIPAL,
                "*",
                confluent.AclOperation.READ,
                confluent.AclPermissionType.ALLOW,
            )
            for name in names
        ]


def _wait(futures):
    return [future.result() for future in futures.values()]
