from confluent_kafka import Consumer, KafkaException, Producer

cluster = {"bootstrap.servers": "localhost:9092"}
producer = Producer(cluster)
consumer = Consumer({**cluster, "group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False})


def check(error, _record):
    if error:
        raise KafkaException(error)


def write(order):
    producer.produce("invoices", order.value(), order.key(), on_delivery=check)
    producer.flush()


consumer.subscribe(["orders"])
while True:
    order = consumer.poll()
    check(order.error(), order)
    consumer.commit(order, asynchronous=False)
    write(order)
