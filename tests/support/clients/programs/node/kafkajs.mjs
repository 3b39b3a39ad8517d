// KafkaJS.

import kafkajs from "kafkajs";
import { brokers, CONFIG, login, run, tls, TOPIC } from "./operations.mjs";

const { ConfigResourceTypes, Kafka, logLevel } = kafkajs;
const admin = new Kafka({
  brokers,
  ssl: tls || false,
  sasl: login && { mechanism: "scram-sha-512", ...login },
  logLevel: logLevel.NOTHING,
}).admin();
const resource = { type: ConfigResourceTypes.TOPIC, name: TOPIC };
const connected = (call) => async () => {
  await admin.connect();
  await call();
};

await run({
  topics: connected(() => admin.listTopics()),
  create: connected(() => admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: 1, replicationFactor: 1 }] })),
  cluster: connected(() => admin.describeCluster()),
  configs: connected(() => admin.describeConfigs({ includeSynonyms: false, resources: [resource] })),
  alter: connected(() => admin.alterConfigs({ validateOnly: false, resources: [{ ...resource, configEntries: [CONFIG] }] })),
});
