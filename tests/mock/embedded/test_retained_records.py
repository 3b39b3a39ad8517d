"""The bound on the record data in a request history."""

from kafkaproto.messages import ProduceRequest
from kafkaproto.messages.produce_request import PartitionProduceData, TopicProduceData
from mockcontroller.embedded.retained_records import MAX_RETAINED_BYTES, RetainedRecords


def build_produce(size):
    return ProduceRequest(topic_data=[TopicProduceData(partition_data=[PartitionProduceData(records=bytes(size))])])


def has_records(request):
    return request.topic_data[0].partition_data[0].records is not None


def test_only_the_newest_record_data_is_kept():
    retained = RetainedRecords()
    copies = [retained.retain(build_produce(MAX_RETAINED_BYTES // 2)) for _ in range(4)]
    assert list(map(has_records, copies)) == [False, False, True, True]


def test_a_request_over_the_limit_keeps_its_records_for_the_broker():
    request = build_produce(MAX_RETAINED_BYTES + 1)
    assert not has_records(RetainedRecords().retain(request))
    assert has_records(request)
