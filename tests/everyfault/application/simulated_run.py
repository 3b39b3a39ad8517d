"""A run on a broker in memory. A test acts as the application, and its requests pass the run's `Traffic`."""

import uuid
from collections import defaultdict
from types import SimpleNamespace
from unittest.mock import AsyncMock

import trio

from everyfault.application.kafka.direct_client import DirectClient
from everyfault.application.model.settings import DeliverySettings
from everyfault.application.observe.traffic import Traffic
from everyfault.application.run.run_context import RunContext
from everyfault.application.run.run_state import RunState
from everyfault.application.run.service.pace import Pace
from everyfault.application.subject.application import Application
from everyfault.application.subject.workspace import Workspace
from everyfault.process.client_under_test import Command
from kafkaproto import messages
from kafkaproto.kraft.metadata.topics import Topics
from kafkaproto.messages import (
    fetch_request,
    fetch_response,
    list_offsets_response,
    offset_commit_request,
    offset_commit_response,
    offset_fetch_request,
    offset_fetch_response,
    produce_request,
    produce_response,
)
from kafkaproto.protocol.frames import Request
from kafkaproto.protocol.prefixes import ControlRecordType
from kafkaproto.protocol.releases import RELEASES
from kafkaproto.records import Record, encode_batch, iter_batches
from kafkaproto.records.entries import encode_control_record
from mockcontroller.exchange.requests import Client, Reply, RequestContext

INPUT = "orders"
OUTPUT = "invoices"
GROUP = "billing"
_BROKER_ID = 1
_PRODUCER = {"producer_id": 9, "producer_epoch": 0}


class SimulatedBroker(DirectClient):
    """Has topics of one partition, and the offsets of groups."""

    def __init__(self):
        self.topics = Topics()
        self.broker_release = RELEASES[-1]
        self.cluster = SimpleNamespace(
            state=SimpleNamespace(committed=SimpleNamespace(topics=self.topics)),
            real_brokers={_BROKER_ID: None},
            leadership=SimpleNamespace(find_coordinator=AsyncMock(return_value=_BROKER_ID)),
        )
        self.batches = defaultdict(list)
        self.offsets = defaultdict(dict)
        self._transaction_starts = {}
        for name in (INPUT, OUTPUT):
            self.create_topic(name)

    def create_topic(self, name):
        topic_id = uuid.UUID(int=100 + len(self.topics))
        self.topics.add_topic(messages.TopicRecord(name=name, topic_id=topic_id))
        replicas = {"replicas": [_BROKER_ID], "isr": [_BROKER_ID], "leader": _BROKER_ID}
        self.topics.set_partition(messages.PartitionRecord(topic_id=topic_id, partition_id=0, **replicas))

    def append(self, topic, records, **options):
        """Store each record in its own batch, and return the first offset."""
        base_offset = len(self.batches[topic])
        if options.get("transactional"):
            self._transaction_starts.setdefault(topic, base_offset)
        for record in records:
            record.offset = len(self.batches[topic])
            self.batches[topic].append(encode_batch([record], **options))
        return base_offset

    def commit_transaction(self):
        for topic in self._transaction_starts:
            marker = encode_control_record(messages.EndTxnMarker(), kind=ControlRecordType.COMMIT)
            self.append(topic, [marker], control=True, transactional=True, **_PRODUCER)
        self._transaction_starts.clear()

    async def request(self, _broker, request, _response_class, _accept=(), *, version=None):
        await trio.lowlevel.checkpoint()
        return self.respond(request)

    def respond(self, request):
        match request:
            case messages.ListOffsetsRequest(topics=topics):
                return messages.ListOffsetsResponse(topics=[self._describe_end(topic.name) for topic in topics])
            case messages.FetchRequest(topics=[topic]):
                return self._fetch(topic.topic, topic.partitions[0].fetch_offset)
            case messages.OffsetFetchRequest(groups=[group]):
                return self._fetch_offsets(group.group_id)
            case messages.OffsetCommitRequest(topics=[topic]):
                self.offsets[request.group_id][topic.name] = topic.partitions[0].committed_offset
                partition = offset_commit_response.OffsetCommitResponsePartition()
                result = offset_commit_response.OffsetCommitResponseTopic(name=topic.name, partitions=[partition])
                return messages.OffsetCommitResponse(topics=[result])
            case messages.ProduceRequest(topic_data=[topic]):
                return self._produce(topic.name, topic.partition_data[0].records)
            case messages.InitProducerIdRequest():
                return messages.InitProducerIdResponse(**_PRODUCER)
            case messages.EndTxnRequest():
                self.commit_transaction()
                return messages.EndTxnResponse()
        raise NotImplementedError(request)

    def _describe_end(self, topic):
        partition = list_offsets_response.ListOffsetsPartitionResponse(offset=len(self.batches[topic]))
        return list_offsets_response.ListOffsetsTopicResponse(name=topic, partitions=[partition])

    def _fetch(self, topic, offset):
        stable_batches = self.batches[topic][offset : self._transaction_starts.get(topic)]
        partition = fetch_response.PartitionData(records=b"".join(stable_batches))
        result = fetch_response.FetchableTopicResponse(topic=topic, partitions=[partition])
        return messages.FetchResponse(responses=[result])

    def _fetch_offsets(self, group):
        topics = [
            offset_fetch_response.OffsetFetchResponseTopics(
                name=name, partitions=[offset_fetch_response.OffsetFetchResponsePartitions(committed_offset=offset)]
            )
            for name, offset in self.offsets[group].items()
        ]
        result = offset_fetch_response.OffsetFetchResponseGroup(group_id=group, topics=topics)
        return messages.OffsetFetchResponse(groups=[result])

    def _produce(self, topic, data):
        (batch,) = iter_batches(data)
        options = {"transactional": True, **_PRODUCER} if batch.is_transactional else {}
        base_offset = self.append(topic, batch.records(), **options)
        partition = produce_response.PartitionProduceResponse(base_offset=base_offset)
        result = produce_response.TopicProduceResponse(name=topic, partition_responses=[partition])
        return messages.ProduceResponse(responses=[result])


def build_records(values):
    """Each character is a record."""
    return [Record(value.encode(), offset=offset) for offset, value in enumerate(values)]


class SimulatedRun:
    """A run of a service from `INPUT` to `OUTPUT`, whose input is ``values``."""

    def __init__(self, directory, values="abc", *, expects_further_input=False, **settings):
        self.settings = DeliverySettings(service=True, input_topic=[INPUT], output_topic=[OUTPUT], **settings)
        self.broker = SimulatedBroker()
        self.broker.append(INPUT, build_records(values))
        self.traffic = Traffic(lambda: self.broker.topics)
        application = Application(Command(["serve", "{bootstrap_server}"]), None, self.settings)
        workspace = Workspace(None, self.settings, 1, directory)
        self.state = RunState(self.traffic, expects_further_input=expects_further_input)
        self.state.record_input()
        self.context = RunContext(
            application=application,
            mock=None,
            client=self.broker,
            workspace=workspace,
            traffic=self.traffic,
            state=self.state,
            pace=Pace(self.settings),
            outputs=application.outputs,
        )

    def begin(self, request):
        """Send a request, and return the function that lets the broker handle it."""
        context = RequestContext(Request(messages.RequestHeader(), 1, request), Client("peer", "host"))
        on_response = self.traffic.observe(context)
        return lambda: on_response(Reply(self.broker.respond(request), 0))

    def join(self, group=GROUP, topic=INPUT):
        requested = offset_fetch_request.OffsetFetchRequestTopics(name=topic)
        groups = [offset_fetch_request.OffsetFetchRequestGroup(group_id=group, topics=[requested])]
        self.begin(messages.OffsetFetchRequest(groups=groups))()

    def fetch(self, offset=0, topic=INPUT):
        partition = fetch_request.FetchPartition(fetch_offset=offset)
        self.begin(messages.FetchRequest(topics=[fetch_request.FetchTopic(topic=topic, partitions=[partition])]))()

    def commit(self, offset, group=GROUP):
        partition = offset_commit_request.OffsetCommitRequestPartition(committed_offset=offset)
        topic = offset_commit_request.OffsetCommitRequestTopic(name=INPUT, partitions=[partition])
        self.begin(messages.OffsetCommitRequest(group_id=group, topics=[topic]))()

    def begin_write(self, values, topic=OUTPUT, *, is_transactional=False):
        options = {"transactional": True, **_PRODUCER} if is_transactional else {}
        partition = produce_request.PartitionProduceData(records=encode_batch(build_records(values), **options))
        data = produce_request.TopicProduceData(name=topic, partition_data=[partition])
        return self.begin(messages.ProduceRequest(acks=-1, topic_data=[data]))

    def write(self, values, topic=OUTPUT, **options):
        self.begin_write(values, topic, **options)()

    def commit_transaction(self):
        self.begin(messages.EndTxnRequest(committed=True, **_PRODUCER))()
