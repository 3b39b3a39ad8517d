"""Sends changes of ``cordoned.log.dirs`` to a mock's listeners."""

from kafkaproto.common.constants import CORDONED_LOG_DIRS
from tests.support.mocks.config_requests import BROKER, SET
from tests.support.mocks.requests import send


def alter_cordon(server: str, resource_name: str, value: str | None, operation: int = SET) -> int:
    """Change the config of a broker, or the cluster default for an empty name, and return the error code."""
    configs = [{"name": CORDONED_LOG_DIRS, "value": value, "config_operation": operation}]
    resource = {"resource_type": BROKER, "resource_name": resource_name, "configs": configs}
    return send(server, "IncrementalAlterConfigs", version=1, resources=[resource]).responses[0].error_code
