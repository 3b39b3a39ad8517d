// Writes the records 1 to 20 with concurrent sends of @platformatic/kafka. Arguments: BOOTSTRAP_SERVER TOPIC.

import { Producer, stringSerializers } from "@platformatic/kafka";

const [bootstrapServer, topic] = process.argv.slice(2);
const producer = new Producer({
  clientId: "numbers",
  bootstrapBrokers: bootstrapServer.split(","),
  serializers: stringSerializers,
  idempotent: true,
});

const numbers = Array.from({ length: 20 }, (_, index) => String(index + 1));
await Promise.all(numbers.map((number) => producer.send({ messages: [{ topic, key: number, value: number }] })));
await producer.close();
