"""The model of a KRaft cluster, which the mock and ``kafka-upgrade`` share."""
