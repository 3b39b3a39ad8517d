"""The Kafka releases that tests run, which follow the imported ones."""

from kafkaproto.protocol.releases import RELEASES, get_measured_version, is_since
from kafkaproto.schema.directories import BUNDLED_RELEASE

NEWEST = BUNDLED_RELEASE
"""The newest release with its patch number, as real Kafka needs it."""
NEWEST_RELEASE = RELEASES[-1]
"""The same without its patch number."""

RELEASES_SINCE_4_0 = tuple(release for release in RELEASES if is_since(release, "4.0"))
VERSIONS_SINCE_4_0 = tuple(map(get_measured_version, RELEASES_SINCE_4_0))
