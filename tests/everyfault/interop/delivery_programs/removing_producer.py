"""Writes records that Kafka then removes or hides, in each legitimate way. Arguments: BOOTSTRAP_SERVER TOPIC.

TOPIC must be compacted, and roll a segment for each record. The other topics have its name as their prefix. The program
ends only when the records are gone.
"""

import sys
import time

from confluent_kafka import OFFSET_BEGINNING, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from reading import create_consumer
from sending import send

RECORD_COUNT = 4
POLL_S = 0.1

servers, output = sys.argv[1:]
settings = {"bootstrap.servers": servers}
admin = AdminClient(settings)
consumer = create_consumer(servers, output)
plain_producer = Producer(settings)


def create_topic(suffix, config=None):
    topic = f"{output}-{suffix}"
    admin.create_topics([NewTopic(topic, 1, config=config or {})])[topic].result()
    return topic


def fill(topic, producer=plain_producer):
    start_s = int(time.time()) - RECORD_COUNT
    for number in range(RECORD_COUNT):
        # A segment rolls by the timestamps of its records.
        if error := send(producer, topic, str(number), "key", partition=0, timestamp=(start_s + number) * 1000):
            raise KafkaException(error)
    return topic


def wait_for_removal(topic):
    """Return when the first record, or else the end of the partition, is past offset 0."""
    while True:
        consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
        if consumer.poll().offset():
            return
        time.sleep(POLL_S)


fill(output)
expired = fill(create_topic("expired", {"retention.ms": "1"}))

truncated = TopicPartition(fill(create_topic("truncated")), 0, RECORD_COUNT // 2)
for future in admin.delete_records([truncated]).values():
    future.result()

deleted = fill(create_topic("deleted"))
admin.delete_topics([deleted])[deleted].result()

transactional_producer = Producer({**settings, "transactional.id": output})
transactional_producer.init_transactions()
transactional_producer.begin_transaction()
fill(create_topic("aborted"), transactional_producer)
transactional_producer.abort_transaction()
# A later commit of the same producer must not count for the aborted records.
transactional_producer.begin_transaction()
fill(create_topic("committed"), transactional_producer)
transactional_producer.commit_transaction()

wait_for_removal(output)
wait_for_removal(expired)
consumer.close()
