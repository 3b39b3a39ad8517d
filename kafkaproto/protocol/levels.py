"""The metadata.version levels that enable each capability. The message definitions do not state them."""

from __future__ import annotations

from typing import Final

FEATURE_RECORDS_LEVEL: Final = 4
"""3.3-IV0: metadata.version is stored in the log, and no lower level can be finalized (KIP-778)."""
CONTROLLED_SHUTDOWN_LEVEL: Final = 7
"""3.3-IV3: a broker's registration records its controlled shutdown (KIP-841)."""
MIGRATION_LEVEL: Final = 8
"""3.4-IV0: clusters can migrate from ZooKeeper (KIP-866)."""
SCRAM_LEVEL: Final = 11
"""3.5-IV2: the log may contain SCRAM credentials (KIP-900)."""
KEPT_LEADER_EPOCH_LEVEL: Final = 12
"""3.6-IV0: the leader epoch of a partition does not increase when its ISR shrinks."""
METADATA_TRANSACTIONS_LEVEL: Final = 13
"""3.6-IV1: the log may contain records that begin, end and abort a metadata transaction (KIP-868)."""
CONTROLLER_REGISTRATION_LEVEL: Final = 15
"""3.7-IV0: controllers register (KIP-919), and can be decommissioned."""
DIRECTORY_ASSIGNMENT_LEVEL: Final = 17
"""3.7-IV2: brokers register their log directories, and each replica is assigned to one of them (KIP-858)."""
ELIGIBLE_LEADER_REPLICAS_LEVEL: Final = 23
"""4.0-IV1: partitions record which replicas may become leader although they are not in sync (KIP-966)."""
CORDONED_LOG_DIRS_LEVEL: Final = 30
"""4.3-IV0: brokers register which log directories accept no new replicas (KIP-1066)."""
HOST_RANGES_LEVEL: Final = 32
"""4.4-IV1: ACLs may name ranges of hosts."""
CONTROLLER_UNREGISTRATION_LEVEL: Final = 33
"""4.4-IV2: the registration of a controller can be deleted (KIP-1312)."""
