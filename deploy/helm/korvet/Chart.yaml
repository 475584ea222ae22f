apiVersion: v2
name: korvet
description: Kafka brokers on Redis Streams and Apache Iceberg
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.28.0-0" # for the pod-index label
