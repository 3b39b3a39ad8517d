// Writes an invoice for each order, with @platformatic/kafka, and then commits the order.
import { Consumer, Producer } from '@platformatic/kafka'

const cluster = { clientId: 'billing', bootstrapBrokers: ['localhost:9092'] }
const producer = new Producer(cluster)
const consumer = new Consumer({ ...cluster, groupId: 'billing' })

process.once('SIGTERM', async () => {
  await consumer.close(true)
  await producer.close()
  process.exit()
})

const orders = await consumer.consume({
  topics: ['orders'],
  mode: 'committed',
  fallbackMode: 'earliest',
  autocommit: false,
})
for await (const order of orders) {
  await producer.send({ messages: [{ topic: 'invoices', key: order.key, value: order.value }], acks: -1 })
  await order.commit()
}
