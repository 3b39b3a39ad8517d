// Writes an invoice for each order, with the KafkaJS-compatible API of @confluentinc/kafka-javascript.
// The client stores the offset of a batch after eachBatch returns, and commits the stored offsets periodically.
const { Kafka } = require("@confluentinc/kafka-javascript").KafkaJS;

const kafka = new Kafka({ kafkaJS: { brokers: ["localhost:9092"], clientId: "billing" } });
const producer = kafka.producer({ kafkaJS: { acks: -1 } });
const consumer = kafka.consumer({
  // rebalanceTimeout sets max.poll.interval.ms.
  kafkaJS: { groupId: "billing", fromBeginning: true, sessionTimeout: 10000, rebalanceTimeout: 10000 },
});

async function writeInvoices({ batch }) {
  for (const { key, value } of batch.messages) {
    await producer.send({ topic: "invoices", messages: [{ key, value }] });
  }
}

async function main() {
  const terminated = new Promise((resolve) => process.once("SIGTERM", resolve));
  await producer.connect();
  await consumer.connect();
  await consumer.subscribe({ topics: ["orders"] });
  await consumer.run({ eachBatch: writeInvoices });
  await terminated;
  await consumer.disconnect();
  await producer.disconnect();
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
