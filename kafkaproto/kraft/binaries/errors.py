"""The error for a machine on which real Kafka cannot run."""


class KafkaUnavailable(Exception):  # noqa: N818 - a state of the machine; tests turn it into a skip
    """Real Kafka cannot be run on this machine.

    `missing` names the prerequisite: `java`, `mvn` or `kafka <version>`. `reason` explains it in one line.
    """

    def __init__(self, missing: str, reason: str) -> None:
        super().__init__(f"{missing}: {reason}")
        self.missing = missing
        self.reason = reason
