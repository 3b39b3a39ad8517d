// @platformatic/kafka.

import { Admin, ConfigResourceTypes, IncrementalAlterConfigOperationTypes } from "@platformatic/kafka";
import { brokers, CONFIG, login, run, tls, TOPIC } from "./operations.mjs";

const admin = new Admin({
  clientId: "operations",
  bootstrapBrokers: brokers,
  ...(tls && { tls }),
  ...(login && { sasl: { mechanism: "SCRAM-SHA-512", ...login } }),
});
const resource = { resourceType: ConfigResourceTypes.TOPIC, resourceName: TOPIC };
const change = { ...CONFIG, configOperation: IncrementalAlterConfigOperationTypes.SET };

await run({
  topics: () => admin.listTopics(),
  create: () => admin.createTopics({ topics: [TOPIC], partitions: 1, replicas: 1 }),
  cluster: () => admin.metadata({ topics: [] }),
  configs: () => admin.describeConfigs({ resources: [resource] }),
  alter: () => admin.incrementalAlterConfigs({ resources: [{ ...resource, configs: [change] }] }),
});
