"""What the releases of Strimzi's Cluster Operator support. ``docs/dev/patch-defects.md`` has the sources.

No table of supported Kafka versions is kept here, since each release of Strimzi would outdate it.
"""

from __future__ import annotations

from kafkaupgrade.checks.patches import choose_patch
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.text.document import Detail

MIGRATION_LIMIT = "Do that before you upgrade the Cluster Operator to 0.46 or later, which cannot migrate."

_UNKNOWN_PATCH = "Operators 0.46 to 0.51 reject a cluster that runs Kafka 3.9.2"

_GENERATED_PREFIXES = ("listeners", "listener.", "advertised.", "sasl.", "ssl.", "security.", "log.dir", "authorizer.")
"""Of the prefixes that spec.kafka.config may not set, those for which a plan can have an edit."""
_SETTABLE_CONFIGS = (
    "sasl.server.max.receive.size",
    "ssl.cipher.suites",
    "ssl.enabled.protocols",
    "ssl.protocol",
    "ssl.secure.random.implementation",
)


def is_generated(config_name: str) -> bool:
    """Return whether Strimzi derives a config from other fields, and does not take it from spec.kafka.config."""
    return config_name.startswith(_GENERATED_PREFIXES) and config_name not in _SETTABLE_CONFIGS


def list_operator_details(situation: Situation, release: str) -> list[Detail]:
    """Return the paragraphs on choosing and installing an operator for a Kafka release."""
    patch = choose_patch(situation, release)
    choice = f"Choose a release of the Cluster Operator that supports Kafka {release}"
    if patch.reasons:
        choice += (
            f", in {patch.minimum} or later. If there is none, plan for another Kafka release, or accept the defects "
            "named below"
        )
    details = [Detail(f"{choice}.")]

    if release == "3.9":
        details.append(Detail(f"{_UNKNOWN_PATCH}, so prefer 3.9.1."))
    elif any(member.release == "3.9" for member in situation.members.values()):
        details.append(Detail(f"{_UNKNOWN_PATCH}, so check the running patch release first."))
    upgrade = (
        "Upgrade the Cluster Operator as Strimzi's upgrade notes say, with spec.kafka.version set to the running "
        "version. If it does not support that version, it reports an error until you change spec.kafka.version."
    )
    other_clusters = (
        "A new operator restarts every Kafka cluster that it manages, and may upgrade and finalize it. "
        "First set spec.kafka.version and spec.kafka.metadataVersion of the other clusters to their present values."
    )
    return [*details, Detail(other_clusters), Detail(upgrade)]
