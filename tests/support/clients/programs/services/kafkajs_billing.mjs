// Writes an invoice for each order, with KafkaJS. With --no-await, the handler returns before the write has ended.
import { Kafka, Partitioners } from 'kafkajs'

const awaitsSend = !process.argv.includes('--no-await')
const kafka = new Kafka({ clientId: 'billing', brokers: ['localhost:9092'] })
const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
const consumer = kafka.consumer({ groupId: 'billing' })

process.once('SIGTERM', async () => {
  await consumer.disconnect()
  await producer.disconnect()
  process.exit()
})

await producer.connect()
await consumer.connect()
await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
await consumer.run({
  eachMessage: async ({ message: { key, value } }) => {
    const result = producer.send({ topic: 'invoices', messages: [{ key, value }] })
    if (awaitsSend) {
      await result
    } else {
      result.catch(console.error)
    }
  },
})
