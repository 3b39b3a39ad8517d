"""Sets the configs of a resource. Arguments: BOOTSTRAP_SERVER group|topic NAME CONFIG=VALUE ..."""

import sys

from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource

servers, kind, name, *entries = sys.argv[1:]
configs = [ConfigEntry(*entry.split("="), incremental_operation=AlterConfigOpType.SET) for entry in entries]
resource = ConfigResource(kind, name, incremental_configs=configs)
admin = AdminClient({"bootstrap.servers": servers})
admin.incremental_alter_configs([resource])[resource].result()
