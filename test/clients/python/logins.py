"""logins.py JSON: logs confluent-kafka and kafka-python in by each method and produces its name to the topic "logins"."""

import json
import sys
import time

import confluent_kafka
import kafka
from kafka.net.sasl.oauth import AbstractTokenProvider


class TokenProvider(AbstractTokenProvider):
    def __init__(self, token: str) -> None:
        self.value = token

    def token(self) -> str:
        return self.value


def use_confluent(login: dict[str, str]) -> None:
    config: dict[str, object] = {"bootstrap.servers": login["Addr"], "security.protocol": login["Protocol"], "ssl.ca.location": login["CA"]}
    if login["Method"] == "mTLS":
        config |= {"ssl.certificate.location": login["Cert"], "ssl.key.location": login["Key"]}
    elif login["Method"] == "OAUTHBEARER":
        config |= {"sasl.mechanism": "OAUTHBEARER", "oauth_cb": lambda _: (login["Token"], time.time() + 3000)}
    else:
        config |= {"sasl.mechanism": login["Method"], "sasl.username": login["User"], "sasl.password": login["Password"]}
    producer = confluent_kafka.Producer(config)
    producer.produce("logins", "confluent-kafka/" + login["Method"])
    if producer.flush(60):
        sys.exit("confluent-kafka did not produce with " + login["Method"])


def use_kafka_python(login: dict[str, str]) -> None:
    config: dict[str, object] = {"ssl_certfile": login["Cert"], "ssl_keyfile": login["Key"]}
    if login["Method"] != "mTLS":
        config = {
            "sasl_mechanism": login["Method"],
            "sasl_plain_username": login["User"],
            "sasl_plain_password": login["Password"],
            "sasl_oauth_token_provider": TokenProvider(login["Token"]),
        }
    producer = kafka.KafkaProducer(bootstrap_servers=login["Addr"], security_protocol=login["Protocol"], ssl_cafile=login["CA"], **config)
    producer.send("logins", f"kafka-python/{login['Method']}".encode()).get(60)
    producer.close()


if __name__ == "__main__":
    for each in json.loads(sys.argv[1]):
        use_confluent(each)
        use_kafka_python(each)
