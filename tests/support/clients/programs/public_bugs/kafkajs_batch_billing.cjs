// Writes the invoices for each batch of orders with one call of KafkaJS's send.
// KafkaJS commits the offset of a batch after eachBatch returns.
// With --no-producer-retries, a failed send rejects at once, so that the consumer repeats the whole batch.
const { Kafka } = require('kafkajs')

const kafka = new Kafka({ clientId: 'billing', brokers: ['localhost:9092'] })
const producer = kafka.producer(process.argv.includes('--no-producer-retries') ? { retry: { retries: 0 } } : {})
const consumer = kafka.consumer({ groupId: 'billing' })

process.once('SIGTERM', async () => {
  await consumer.disconnect()
  await producer.disconnect()
  process.exit()
})
consumer.on(consumer.events.CRASH, () => process.exit(1))

async function writeInvoices({ batch }) {
  const messages = batch.messages.map(({ key, value }) => ({ key, value }))
  await producer.send({ topic: 'invoices', acks: -1, messages })
}

async function main() {
  await producer.connect()
  await consumer.connect()
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
  await consumer.run({ eachBatch: writeInvoices })
}

main()
