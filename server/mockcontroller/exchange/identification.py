"""How a client distinguishes this mock from real Kafka without any permission.

An ApiVersions request that carries `MOCK_TAG` gets the tag back from the mock. Real Kafka ignores unknown tags.
"""

from kafkaproto.messages.base import UnknownTag

MOCK_TAG = UnknownTag(0x6D6F636B, b"mock-controller")
