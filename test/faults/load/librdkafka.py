"""A librdkafka client for librdkafka.go: ROLE BROKERS TOPIC. It speaks JSON, one object a line."""

import base64
import json
import sys
import threading

from confluent_kafka import Consumer, Producer

NO_OFFSET = -1  # checker.NoOffset

role, brokers, topic = sys.argv[1:]
# Everything else is the default, so the plain producer has no idempotence and never waits for a response.
settings = {"bootstrap.servers": brokers, "reconnect.backoff.max.ms": 500}


def report(message, error, number=0):
    # A record that was acknowledged only by the success of a later batch has no offset.
    offset = NO_OFFSET if message.offset() is None else message.offset()
    outcome = {"Number": number, "Partition": message.partition(), "Offset": offset}
    print(json.dumps(outcome | {"Error": str(error or "")}), flush=True)


def decode(text):
    return None if text is None else base64.b64decode(text)


def produce():
    idempotence = {"enable.idempotence": True, "debug": "eos"} if role == "produce-idempotent" else {}
    producer = Producer(settings | idempotence)

    def serve_callbacks():
        while True:
            producer.poll(1)

    threading.Thread(target=serve_callbacks, daemon=True).start()
    for number, line in enumerate(sys.stdin):
        record = json.loads(line)
        producer.produce(
            topic,
            decode(record["Value"]),
            decode(record["Key"]),
            partition=record["Partition"],
            timestamp=record["Timestamp"],
            headers=[(h["Key"], decode(h["Value"])) for h in record["Headers"] or []],
            on_delivery=lambda error, message, number=number: report(message, error, number),
        )


def consume():
    group = {"group.id": "librdkafka-" + topic, "auto.offset.reset": "earliest", "debug": "cgrp,topic,broker"}
    consumer = Consumer(settings | group)
    consumer.subscribe([topic])
    while True:
        for message in consumer.consume(1000, 0.1):
            report(message, message.error())


{"produce": produce, "produce-idempotent": produce, "consume": consume}[role]()
