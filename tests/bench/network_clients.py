"""The calls of the part ``network``, for this project's clients, confluent-kafka and aiokafka.

Each call starts from plain names, builds the client's arguments, and waits for every result. The ``format_`` methods
turn a client's results into lines that are the same for all clients.
"""

import asyncio
from contextlib import ExitStack

import confluent_kafka
import confluent_kafka.admin as confluent

import kafkaproto.client.asyncio
import kafkaproto.client.blocking
from tests.bench import admin_calls, peers
from tests.bench.network_cluster import PARTITION_COUNT, REPLICA_COUNT, TOPIC_CONFIGS, build_topics
from tests.bench.network_timing import OWN

AIOKAFKA = "aiokafka"


class OwnClient(ExitStack):
    NAME = OWN

    def __init__(self, address):
        super().__init__()
        self._admin = self.enter_context(kafkaproto.client.blocking.AdminClient(bootstrap_servers=address))

    def describe_configs(self, names):
        return self._admin.describe_configs(names)

    def alter_configs(self, names, configs):
        return self._admin.alter_configs(dict.fromkeys(names, configs))

    def describe_topics(self, names):
        return self._admin.describe_topics(names)

    def create_topics(self, names):
        return self._admin.create_topics(build_topics(names))

    def delete_topics(self, names):
        return self._admin.delete_topics(names)

    def list_topics(self):
        return self._admin.list_topics()

    def list_groups(self):
        return self._admin.list_groups()

    @staticmethod
    def format_configs(result):
        return [
            _format_config(topic, entry.name, entry.value, entry.synonyms)
            for topic, entries in result.items()
            for entry in entries
        ]

    @staticmethod
    def format_topics(result):
        return [
            _format_partition(name, partition.index, partition.leader, partition.replicas, partition.isr)
            for name, topic in result.items()
            for partition in topic.partitions
        ]

    @staticmethod
    def format_groups(result):
        return list(result)


class ConfluentClient(ExitStack):
    NAME = admin_calls.ConfluentCalls.NAME

    def __init__(self, address):
        super().__init__()
        self._admin = confluent.AdminClient({"bootstrap.servers": address, "log_level": 0})
        self.callback(delattr, self, "_admin")

    def describe_configs(self, names):
        return _wait(self._admin.describe_configs([confluent.ConfigResource("TOPIC", name) for name in names]))

    def alter_configs(self, names, configs):
        operation = confluent.AlterConfigOpType.SET
        entries = [confluent.ConfigEntry(*config, incremental_operation=operation) for config in configs.items()]
        resources = [confluent.ConfigResource("TOPIC", name, incremental_configs=entries) for name in names]
        return _wait(self._admin.incremental_alter_configs(resources))

    def describe_topics(self, names):
        return _wait(self._admin.describe_topics(confluent_kafka.TopicCollection(names)))

    def create_topics(self, names):
        topics = [confluent.NewTopic(name, PARTITION_COUNT, REPLICA_COUNT, config=TOPIC_CONFIGS) for name in names]
        return _wait(self._admin.create_topics(topics))

    def delete_topics(self, names):
        return _wait(self._admin.delete_topics(names))

    def list_topics(self):
        return self._admin.list_topics().topics

    def list_groups(self):
        return self._admin.list_consumer_groups().result().valid

    @staticmethod
    def format_configs(result):
        return [
            _format_config(resource.name, entry.name, entry.value, entry.synonyms)
            for resource, entries in result.items()
            for entry in entries.values()
        ]

    @staticmethod
    def format_topics(result):
        return [
            _format_partition(
                name,
                partition.id,
                partition.leader.id,
                replicas=[node.id for node in partition.replicas],
                isr=[node.id for node in partition.isr],
            )
            for name, topic in result.items()
            for partition in topic.partitions
        ]

    @staticmethod
    def format_groups(result):
        return [group.group_id for group in result]


class _AsyncioClient(ExitStack):
    """A client on an event loop of its own, which runs only during a call."""

    def __init__(self):
        super().__init__()
        self._run = self.enter_context(asyncio.Runner()).get_loop().run_until_complete

    def describe_each_concurrently(self, names):
        async def describe():
            return await asyncio.gather(*[self._admin.describe_topics([name]) for name in names])

        return self._run(describe())

    def describe_each_in_turn(self, names):
        async def describe():
            return [await self._admin.describe_topics([name]) for name in names]

        return self._run(describe())

    def format_each(self, results):
        return [line for result in results for line in self.format_topics(result)]


class OwnAsyncioClient(_AsyncioClient):
    NAME = OWN
    format_topics = staticmethod(OwnClient.format_topics)

    def __init__(self, address):
        super().__init__()
        self._admin = kafkaproto.client.asyncio.AdminClient(bootstrap_servers=address)
        self._run(self._admin.__aenter__())
        self.callback(lambda: self._run(self._admin.__aexit__(None, None, None)))


class AiokafkaClient(_AsyncioClient):
    NAME = AIOKAFKA

    def __init__(self, address):
        super().__init__()
        # The module is importable only after `peers.import_installed`.
        import aiokafka.admin.config_resource

        self._module = aiokafka.admin
        self._admin = self._run(self._connect(address))
        self.callback(lambda: self._run(self._admin.close()))

    def describe_configs(self, names):
        # The other clients always ask for the synonyms.
        return self._run(self._admin.describe_configs(self._build_resources(names), include_synonyms=True))

    def alter_configs(self, names, configs):
        """Send AlterConfigs, since aiokafka lacks IncrementalAlterConfigs. The topics have no other config to lose."""
        return self._run(self._admin.alter_configs(self._build_resources(names, configs)))

    def describe_topics(self, names):
        return self._run(self._admin.describe_topics(names))

    def create_topics(self, names):
        topics = [
            self._module.NewTopic(name, PARTITION_COUNT, REPLICA_COUNT, topic_configs=TOPIC_CONFIGS) for name in names
        ]
        return self._run(self._admin.create_topics(topics))

    def delete_topics(self, names):
        return self._run(self._admin.delete_topics(names))

    def list_groups(self):
        return self._run(self._admin.list_consumer_groups())

    @staticmethod
    def format_configs(result):
        return [
            _format_config(topic, name, value, synonyms)
            for response in result
            for *_, topic, entries in response.resources
            for name, value, *_, synonyms in entries
        ]

    @staticmethod
    def format_topics(result):
        return [
            _format_partition(
                topic["topic"], partition["partition"], partition["leader"], partition["replicas"], partition["isr"]
            )
            for topic in result
            for partition in topic["partitions"]
        ]

    @staticmethod
    def format_groups(result):
        return [group_id for group_id, *_ in result]

    async def _connect(self, address):
        admin = self._module.AIOKafkaAdminClient(bootstrap_servers=address)
        await admin.start()
        return admin

    def _build_resources(self, names, configs=None):
        module = self._module.config_resource
        return [module.ConfigResource(module.ConfigResourceType.TOPIC, name, configs) for name in names]


def connect_clients(stack, address, *classes):
    """Return a client of each class, which ``stack`` closes. aiokafka is left out unless it is installed."""
    has_aiokafka = AIOKAFKA in peers.import_installed()
    return [stack.enter_context(client(address)) for client in classes if has_aiokafka or client is not AiokafkaClient]


def _wait(futures):
    return {key: future.result() for key, future in futures.items()}


def _format_config(topic, name, value, synonyms):
    # The synonyms cannot be compared one by one, since confluent-kafka keeps only one of those that share a name.
    return f"{topic} {name}={value}, synonyms: {bool(synonyms)}"


def _format_partition(topic, index, leader, replicas, isr):
    return f"{topic} {index} {leader} {list(replicas)} {list(isr)}"
