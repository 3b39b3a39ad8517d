"""Writes the values 1 to 6 with one key, without the client's retries. Arguments: BOOTSTRAP_SERVER TOPIC REACTION.

REACTION says what follows a failed send:

- ``ignore``: nothing.
- ``exit-before-next``: it exits with 1 before the next send, and so overlooks a failure of the last.
- ``repeat-at-end``: it sends the record again after all others.
"""

import sys
from collections import deque

from confluent_kafka import Producer
from sending import send

servers, topic, reaction = sys.argv[1:]
producer = Producer({"bootstrap.servers": servers, "retries": 0})
values = deque("123456")
while values:
    value = values.popleft()
    error = send(producer, topic, value, "key")
    print(f"sent {value}", flush=True)
    if error and reaction == "exit-before-next" and values:
        sys.exit(str(error))
    if error and reaction == "repeat-at-end":
        values.append(value)
