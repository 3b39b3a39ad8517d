// Writes an invoice for each order, with the API that KafkaJS 1 and 2 share.
const { Kafka } = require('kafkajs')

const kafka = new Kafka({ clientId: 'billing', brokers: ['localhost:9092'] })
const producer = kafka.producer()
const consumer = kafka.consumer({ groupId: 'billing' })

process.once('SIGTERM', async () => {
  await consumer.disconnect()
  await producer.disconnect()
  process.exit()
})
consumer.on(consumer.events.CRASH, () => process.exit(1))

async function main() {
  await producer.connect()
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({
    eachMessage: ({ message: { key, value } }) => producer.send({ topic: 'invoices', messages: [{ key, value }] }),
  })
}

main()
