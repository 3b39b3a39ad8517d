"""The runner reads the ends of many topics in one request."""

from unittest.mock import Mock

from everyfault.application.kafka.topic_reader import TopicReader
from kafkaproto.records import Record
from tests.everyfault.application.simulated_run import SimulatedBroker


async def test_topics_with_the_same_replicas_share_a_request_for_their_end_offsets():
    broker = SimulatedBroker()
    names = [f"topic-{count}" for count in range(3)]
    for count, name in enumerate(names):
        broker.create_topic(name)
        broker.append(name, [Record(b"value") for _ in range(count)])
    broker.respond = Mock(wraps=broker.respond)
    topics = broker.find_topics(names)

    end_offsets = await TopicReader(broker).list_end_offsets(topics)

    assert end_offsets == {(topic.topic_id, 0): count for count, topic in enumerate(topics)}
    assert broker.respond.call_count == 1
