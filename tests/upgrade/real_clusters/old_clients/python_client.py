"""Produces a record, consumes in a group, and commits. Arguments: the bootstrap address and a name for everything."""

import sys
import time

address, name = sys.argv[1:]

if name.startswith("kafka-python"):
    import six

    # The copy of six in kafka-python 2.0.2 does not load on Python 3.12.
    sys.modules["kafka.vendor.six.moves"] = six.moves
    from kafka import KafkaConsumer, KafkaProducer

    settings = {"bootstrap_servers": address, "client_id": name}
    if name.endswith("pinned"):
        settings["api_version"] = (0, 10, 1)
    KafkaProducer(**settings).send(name, b"value").get(30)
    consumer = KafkaConsumer(name, group_id=name, auto_offset_reset="earliest", enable_auto_commit=False, **settings)
    next(consumer)
    consumer.commit()
    consumer.close()
else:
    from confluent_kafka import Consumer, Producer

    settings = {"bootstrap.servers": address, "client.id": name}
    hours_ahead = 2 if name.endswith("ahead") else 0
    errors = []
    producer = Producer(settings)
    timestamp = int(time.time() + hours_ahead * 3600) * 1000
    producer.produce(name, b"value", timestamp=timestamp, on_delivery=lambda error, _: errors.append(error))
    producer.flush(30)
    assert errors == [None], errors
    consumer = Consumer({**settings, "group.id": name, "auto.offset.reset": "earliest", "enable.auto.commit": False})
    consumer.subscribe([name])
    consumer.commit(consumer.poll(60), asynchronous=False)
    consumer.close()
