"""All predefined upgrade cases by name. Each takes an empty cluster, and returns its row of the summary table."""

from .config_cases import CONFIG_CASES
from .down_node_cases import DOWN_NODE_CASES
from .downgrade import DOWNGRADE_CASES
from .migration_cases import MIGRATION_CASES
from .registration_cases import REGISTRATION_CASES
from .release_cases import RELEASE_CASES
from .safety_cases import SAFETY_CASES
from .security_cases import SECURITY_CASES

CASES = (
    REGISTRATION_CASES
    | RELEASE_CASES
    | DOWN_NODE_CASES
    | CONFIG_CASES
    | SECURITY_CASES
    | MIGRATION_CASES
    | SAFETY_CASES
    | DOWNGRADE_CASES
)
