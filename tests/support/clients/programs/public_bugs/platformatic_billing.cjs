// Writes an invoice for each order, with @platformatic/kafka. A stream pipeline passes the orders on in batches,
// and the service commits the offsets of a batch after Kafka has acknowledged the batch's invoices.
const { Writable } = require("node:stream");
const { pipeline } = require("node:stream/promises");
const { Consumer, Producer } = require("@platformatic/kafka");

const connection = { clientId: "billing", bootstrapBrokers: ["localhost:9092"] };
const producer = new Producer({ ...connection, acks: -1 });
const consumer = new Consumer({ ...connection, groupId: "billing", autocommit: false, maxWaitTime: 500 });

async function writeInvoices(orders) {
  await producer.send({ messages: orders.map(({ key, value }) => ({ topic: "invoices", key, value })) });
  const lastOrderByPartition = new Map(orders.map((order) => [order.partition, order]));
  for (const order of lastOrderByPartition.values()) await order.commit();
}

async function main() {
  const termination = new AbortController();
  process.once("SIGTERM", () => termination.abort());
  let batchInProgress;
  const invoiceWriter = new Writable({
    objectMode: true,
    writev(entries, done) {
      batchInProgress = writeInvoices(entries.map(({ chunk }) => chunk)).then(() => done(), done);
    },
  });
  const orders = await consumer.consume({ topics: ["orders"], mode: "committed", fallbackMode: "earliest" });
  await pipeline(orders, invoiceWriter, { signal: termination.signal }).catch((error) => {
    if (!termination.signal.aborted) throw error;
  });
  await batchInProgress;
  await consumer.close(true);
  await producer.close();
}

main().then(
  () => process.exit(0),
  (error) => {
    console.error(error);
    process.exit(1);
  },
);
