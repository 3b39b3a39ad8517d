"""The values that the options of ``every-fault`` show, and take as their defaults and choices.

The modules that define them take many times as long to import as the rest of the help. Written by ``make generate``.
"""

# ruff: noqa: E501

ADMIN_FAULTS = "elect,kill,drop=before,drop=after,error=NOT_CONTROLLER"
APPLICATION_FAULTS = "drop=before,drop=after,broker-errors,move,crash,rejected-write,rebalance,error=GROUP_AUTHORIZATION_FAILED@TxnOffsetCommit"
DEFAULT_RECORDS = 1500
FAULTS_OF_REAL_BROKERS = "move, the slow broker-crash, crash[=before|after], 'crash=before delay=SECONDS', rejected-write, 'rejected-batch [topic=NAME]', rebalance, 'outage [delay=SECONDS]', 'crash-in-call [delay=SECONDS]', lost-response, 'http-503 [route=METHOD:PATH]', 'slow-call [delay=SECONDS]', 'long-outage [delay=SECONDS]', no-fault"
FAULTS_OF_SERVICES = "'sigterm [delay=SECONDS]', resume, expired-offset, gaps, bad-record, no-offset, 'backlog [records=N]', leader-churn, handover, takeover, group-churn"
INPUT_FORMATS = ("text", "jsonl")
LOST_ENVELOPE = "drop=after@Envelope"
MOCK_OPTION_NAMES = (
    "broker_listen",
    "broker_rack",
    "api_versions",
    "real_brokers",
    "proxy_brokers",
    "real_broker_property",
    "config",
    "override",
    "tls",
    "sasl_user",
    "cluster_id",
    "release",
    "roles",
    "nodes",
    "metadata_version",
    "register",
    "scenario",
    "quorum",
    "voters",
    "absent_voters",
    "killed",
    "static_voters",
    "controller_quorum_auto_join_enable",
    "leaderless_ms",
    "controller_quorum_fetch_timeout_ms",
    "controller_socket_timeout_ms",
    "observer_session_timeout_ms",
    "from_",
    "from_controller",
    "command_config",
    "connect_to",
    "expect_cluster_id",
    "schemas",
    "broker_session_timeout_ms",
    "auto_leader_rebalance_enable",
    "leader_imbalance_check_interval_seconds",
    "unclean_leader_election_interval_ms",
    "num_partitions",
    "default_replication_factor",
    "topic",
    "authorizer",
    "super_users",
    "allow_everyone_if_no_acl_found",
    "max_frame_bytes",
    "max_response_bytes",
    "max_connections",
    "idle_timeout_ms",
    "seed",
    "behaviour",
    "encoding",
    "guards",
    "escalate",
    "static_configs",
    "overlay",
    "config_validation",
    "config_constraints",
)
RECORD_PARTS = ("record", "key", "value", "last", "id")
SERVICE_BROKER_COUNT = 2
SETTING_DEFAULTS = {
    "faults": None,
    "timeout": 90.0,
    "jobs": 0,
    "repeat": 1,
    "pairs": 0,
    "compare_output": None,
    "fail_fast": False,
    "exactly_once": False,
    "input": None,
    "compare": "record",
    "compare_pattern": None,
    "restarts": 3,
    "ordered": False,
    "keys": None,
    "key_separator": None,
    "service": False,
    "quiet_time": None,
    "input_topic": None,
    "output_topic": None,
    "output_command": None,
    "fail_on": None,
    "input_format": "text",
    "dependency": None,
    "output_http": None,
    "input_command": None,
    "instances": None,
    "accept_risk": None,
    "invent_records": False,
}
