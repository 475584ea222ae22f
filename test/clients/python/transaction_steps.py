"""transaction_steps.py HOST:PORT: runs the steps of package interrupted, and answers each line with "ok" or an error."""

import sys

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

producers: dict[str, Producer] = {}


def run(name: str, step: str, *arguments: str) -> None:
    if step == "init":
        producers[name] = Producer({"bootstrap.servers": sys.argv[1], "transactional.id": name, "transaction.timeout.ms": 600000})
        producers[name].list_topics(name)
        producers[name].init_transactions()
    elif step == "send":
        producers[name].produce(name, arguments[1], partition=int(arguments[0]))
        producers[name].flush()
    elif step == "offset":
        group = Consumer({"group.id": name, "log_level": 0}).consumer_group_metadata()
        producers[name].send_offsets_to_transaction([TopicPartition(name, 0, int(arguments[0]))], group)
    else:
        getattr(producers[name], step + "_transaction")()


for line in sys.stdin:
    try:
        run(*line.split())
        print("ok", flush=True)
    except KafkaException as error:
        if not error.args[0].txn_requires_abort():
            raise
        print(error, flush=True)
