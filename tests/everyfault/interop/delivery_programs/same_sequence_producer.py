"""Writes five different records with the same sequence number. Arguments: BOOTSTRAP_SERVER TOPIC.

The cluster must have only one broker.
"""

import sys
import time

from kafkaproto.client.blocking import AdminClient
from kafkaproto.messages import (
    InitProducerIdRequest,
    InitProducerIdResponse,
    MetadataRequest,
    MetadataResponse,
    ProduceRequest,
    ProduceResponse,
)
from kafkaproto.messages.metadata_request import MetadataRequestTopic
from kafkaproto.messages.produce_request import PartitionProduceData, TopicProduceData
from kafkaproto.protocol.error_fields import errors_of
from kafkaproto.records import Record, encode_batch

servers, name = sys.argv[1:]
with AdminClient(bootstrap_servers=servers) as client:
    (topic,) = client.request(MetadataRequest(topics=[MetadataRequestTopic(name=name)]), MetadataResponse).topics
    producer_id = client.request(InitProducerIdRequest(transactional_id=None), InitProducerIdResponse).producer_id
    for value in "12345":
        record = Record(value.encode(), offset=0, timestamp=int(time.time() * 1000))
        batch = encode_batch([record], producer_id=producer_id, producer_epoch=0, base_sequence=0)
        partition = PartitionProduceData(index=0, records=batch)
        data = TopicProduceData(name=name, topic_id=topic.topic_id, partition_data=[partition])
        response = client.request(ProduceRequest(acks=-1, timeout_ms=30_000, topic_data=[data]), ProduceResponse)
        assert not any(errors_of(response)), response
