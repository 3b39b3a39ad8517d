"""The Kafka releases that tests run, which follow the imported ones."""

import os

from kafkaproto import SchemaSet
from kafkaproto.protocol.releases import RELEASES, get_measured_version, is_since, release_facts, release_number
from kafkaproto.schema.directories import BUNDLED_RELEASE
from mockcontroller.options.table import DEFAULT_RELEASE
from tests.support.seeding import IS_SOAK

NEWEST = BUNDLED_RELEASE
"""The newest release with its patch number, as real Kafka needs it."""
NEWEST_RELEASE = RELEASES[-1]
"""The same without its patch number."""
DEFAULT = get_measured_version(DEFAULT_RELEASE)
"""The version of a mock without a release, and of its real brokers."""
NEWEST_FACTS = release_facts(NEWEST)
NEWEST_LEVEL = NEWEST_FACTS.latest_production_metadata_version
UNSTABLE_LEVEL = NEWEST_FACTS.metadata_versions[-1]
"""The highest metadata.version of the newest release, which is not for production."""
VERSION_COUNT_OF_4_4 = 744
"""The versions of all messages of Kafka 4.4.0. It is a floor, so that none drops out of a test unnoticed."""

_MAJOR, _MINOR = release_number(NEWEST_RELEASE)
NEXT_RELEASE = f"{_MAJOR}.{_MINOR + 1}"
"""The first release that is not imported."""

RELEASES_SINCE_4_0 = tuple(release for release in RELEASES if is_since(release, "4.0"))
VERSIONS_SINCE_4_0 = tuple(map(get_measured_version, RELEASES_SINCE_4_0))


def list_tested_versions(default):
    """Return the versions of KAFKAPROTO_RELEASES. Otherwise ``make soak`` has three, and other runs ``default``."""
    versions = [NEWEST, "4.2.1", "4.0.2"] if IS_SOAK else [default]
    return os.environ.get("KAFKAPROTO_RELEASES", "").split() or versions


def get_versions(name):
    """Return the versions that a message has in the newest release."""
    return SchemaSet.bundled().schema(name).valid_versions
