"""Checks that the garbage collector never sees a list that the C codec has only partly filled.

A failure may crash the interpreter, so test_memory_safety.py runs this script in its own process.
"""

import gc

import kafkaproto
from kafkaproto.messages import MetadataResponse
from kafkaproto.messages.metadata_response import MetadataResponsePartition, MetadataResponseTopic

METADATA_API_VERSION = 12


class ListInspector:
    """A collector callback that reads the last item of every list, which crashes if that item is not set yet."""

    def __init__(self) -> None:
        self.was_called = False

    def __call__(self, _phase: str, _info: dict[str, int]) -> None:
        self.was_called = True
        for tracked in gc.get_objects():
            if type(tracked) is list and tracked:
                _ = tracked[-1]


def main() -> None:
    partitions = [MetadataResponsePartition(replica_nodes=[number]) for number in range(500)]
    message = MetadataResponse(topics=[MetadataResponseTopic(name="a", partitions=partitions)])
    data = kafkaproto.encode(message, METADATA_API_VERSION)

    inspector = ListInspector()
    gc.callbacks.append(inspector)
    gc.set_threshold(10)  # Far fewer allocations than one message needs.
    for _ in range(5):
        assert kafkaproto.decode(MetadataResponse, METADATA_API_VERSION, data) == message
        assert kafkaproto.encode(message, METADATA_API_VERSION) == data

    assert inspector.was_called
    assert gc.isenabled(), "the codec must leave the collector enabled"


if __name__ == "__main__":
    main()
