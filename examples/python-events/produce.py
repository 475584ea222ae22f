"""Sends 1,000 page views to the topic page_views, as JSON."""

import json
import os
import sys
from collections.abc import Iterator
from dataclasses import asdict, dataclass

from confluent_kafka import KafkaError, Message, Producer

TOPIC = "page_views"


@dataclass
class PageView:
    """An event. Each field becomes a column of the topic's table."""

    visitor: str
    page: str
    load_ms: int


def page_views(count: int) -> Iterator[PageView]:
    """Makes up the same events in each run."""
    pages = ["/", "/docs", "/", "/pricing", "/", "/docs"]
    for i in range(count):
        page = pages[i % len(pages)]
        load_ms = 20 * len(page) + i % 50
        yield PageView(visitor=f"visitor-{i % 397}", page=page, load_ms=load_ms)


def main() -> None:
    producer = Producer(
        {
            "bootstrap.servers": os.getenv("KORVET_BOOTSTRAP_SERVER", "localhost:9092"),
            "enable.idempotence": True,  # so that a retry cannot store an event twice
            "partitioner": "murmur2_random",  # places keys as Java and korvet's own producers do
        }
    )
    errors: list[KafkaError] = []

    def on_delivery(error: KafkaError | None, _: Message) -> None:
        if error is not None:
            errors.append(error)

    # produce() only queues an event. The client sends it in the background.
    views = list(page_views(1000))
    for view in views:
        value = json.dumps(asdict(view))
        producer.produce(TOPIC, key=view.visitor, value=value, on_delivery=on_delivery)

    unanswered = producer.flush(timeout=30)
    if errors:
        sys.exit(f"{len(errors)} events failed: {errors[0].str()}")
    if unanswered:
        sys.exit(f"{unanswered} events got no answer: is the broker running?")
    print(f"sent {len(views)} events")


if __name__ == "__main__":
    main()
