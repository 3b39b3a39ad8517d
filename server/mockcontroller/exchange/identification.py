"""The tagged field by which a client can distinguish this mock from real Kafka without needing any permission.

An ApiVersions request that carries `MOCK_TAG` gets the tag back from the mock. Real Kafka ignores unknown tags.
"""

from kafkaproto.messages.base import UnknownTag

MOCK_TAG = UnknownTag(0x6D6F636B, b"mock-controller")
"""The tag number is ``mock`` in ASCII, which is far above the tags that Kafka assigns."""
