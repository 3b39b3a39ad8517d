"""Tests what confluent-kafka's admin client sees of mock brokers and their faults."""

import pytest
from confluent_kafka import ConsumerGroupTopicPartitions, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic, OffsetSpec


def connect(mock):
    return AdminClient({"bootstrap.servers": mock.bootstrap_server})


def test_one_item_fails_with_its_own_message(make_mock_controller):
    mock = make_mock_controller(broker_listen="127.0.0.1:0")
    mock.fault("CreateTopics", item="b", error="POLICY_VIOLATION", message="name too short")
    admin = connect(mock)
    results = admin.create_topics([NewTopic("a", 1), NewTopic("b", 1)])
    assert "name too short" in str(results["b"].exception())
    assert list(admin.list_topics().topics) == ["a"]


def test_an_edit_changes_only_the_selected_topic(make_mock_controller):
    mock = make_mock_controller(broker_listen="127.0.0.1:0", topic=["a", "b"])
    mock.fault("Metadata", times=None, edit={"topics": {"where": {"name": "b"}, "partitions": {"leaderId": -1}}})
    topics = connect(mock).list_topics().topics
    assert [topics[name].partitions[0].leader for name in "ab"] == [3000, -1]


def test_a_function_edits_the_response(make_mock_controller):
    mock = make_mock_controller(broker_listen="127.0.0.1:0", topic=["a", "b"])
    mock.fault("Metadata", times=None, edit=lambda response: response.topics.clear())
    assert connect(mock).list_topics().topics == {}


def test_a_lag_hides_a_new_topic_until_released(make_mock_controller):
    mock = make_mock_controller(broker_listen="127.0.0.1:0")
    lag, admin = mock.fault(lag=True, node=3000), connect(mock)
    admin.create_topics([NewTopic("a", 1)])["a"].result()
    assert "a" not in admin.list_topics().topics
    lag.release()
    assert "a" in admin.list_topics().topics


def test_each_broker_reports_its_rack(make_mock_cluster):
    admin = connect(make_mock_cluster(nodes="1=4.4/broker-rack=a,2=4.4/broker-rack=b", broker_listen="127.0.0.1:0"))
    assert {node.id: node.rack for node in admin.describe_cluster().result().nodes} == {1: "a", 2: "b"}


def test_the_client_uses_only_advertised_versions(make_mock_controller):
    mock = make_mock_controller(broker_listen="127.0.0.1:0", api_versions="Metadata=0-8,CreateTopics=none")
    admin = connect(mock)
    with pytest.raises(KafkaException, match="UNSUPPORTED_FEATURE"):
        admin.create_topics([NewTopic("a", 1)])["a"].result()
    assert mock.wait_for("Metadata").api_version == 8


def test_api_versions_is_rejected_once(make_mock_controller):
    mock = make_mock_controller(broker_listen="127.0.0.1:0")
    mock.fault("ApiVersions", error="UNSUPPORTED_VERSION")  # sent in version 0, with the supported range
    assert connect(mock).list_topics().controller_id == 3000
    assert [request.api for request in mock.received][:2] == ["ApiVersions", "ApiVersions"]


def test_offsets_of_an_empty_topic_can_be_committed(make_mock_controller):
    mock = make_mock_controller(broker_listen="127.0.0.1:0")
    admin = AdminClient({"bootstrap.servers": mock.bootstrap_server})
    admin.create_topics([NewTopic("orders", 3, 1)])["orders"].result()
    (latest,) = admin.list_offsets({TopicPartition("orders", 0): OffsetSpec.latest()}).values()
    assert latest.result().offset == 0

    offsets = ConsumerGroupTopicPartitions("billing", [TopicPartition("orders", 0, 42)])
    admin.alter_consumer_group_offsets([offsets])["billing"].result()
    group = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions("billing")])["billing"].result()
    assert group.topic_partitions[0].offset == 42
