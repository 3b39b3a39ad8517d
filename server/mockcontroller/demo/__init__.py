"""``kafka-upgrade demo``: the real ``plan`` and ``apply``, on three mock nodes."""
