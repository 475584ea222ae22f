"""transactions_confluent.py HOST:PORT NAME: commits, aborts and fences transactions, and prints what a consumer sees."""

import sys

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

address, name = sys.argv[1:]


def new_producer() -> Producer:
    producer = Producer({"bootstrap.servers": address, "transactional.id": name})
    producer.init_transactions()
    return producer


def begin(producer: Producer, value: str) -> Producer:
    producer.begin_transaction()
    producer.produce(name, value, partition=0)
    producer.flush()
    return producer


first = new_producer()
begin(first, "committed").commit_transaction()
begin(first, "aborted").abort_transaction()
begin(first, "abandoned")
second = new_producer()
try:
    first.commit_transaction()
except KafkaException as e:
    print("fenced" if e.args[0].code() == KafkaError._FENCED else e)
begin(second, "last").commit_transaction()

consumer = Consumer({"bootstrap.servers": address, "group.id": name, "auto.offset.reset": "earliest", "enable.auto.commit": False})
consumer.subscribe([name])
while True:
    message = consumer.poll()
    print(message.offset(), message.value().decode())
    if message.value() == b"last":
        break
for offset, end in (1, second.commit_transaction), (7, second.abort_transaction):
    second.begin_transaction()
    second.send_offsets_to_transaction([TopicPartition(name, 0, offset)], consumer.consumer_group_metadata())
    end()
print("offset", consumer.committed([TopicPartition(name, 0)])[0].offset)
consumer.close()
