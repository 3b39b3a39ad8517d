"""Writes the records 1 to 20 with kafka-python. Arguments: BOOTSTRAP_SERVER TOPIC default|safe|unchecked.

"unchecked" has the default settings too, but ignores the results of its sends.
"""

import sys

from kafka import KafkaProducer

SETTINGS = {"default": {}, "unchecked": {}, "safe": {"acks": "all", "enable_idempotence": True}}

bootstrap_server, topic, settings = sys.argv[1:]
producer = KafkaProducer(bootstrap_servers=bootstrap_server, **SETTINGS[settings])
results = []
for number in range(1, 21):
    text = str(number).encode()
    results.append(producer.send(topic, key=text, value=text))
    if number % 5 == 0:
        producer.flush()
producer.close()

if settings != "unchecked":
    for result in results:
        result.get()
