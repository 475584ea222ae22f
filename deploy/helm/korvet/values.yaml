# The number of brokers. In a replicated cluster, those beyond peers.members run no Redis.
replicas: 3

# Build deploy/Dockerfile and push it to your registry.
image:
  repository: korvet
  tag: "" # the default is the chart's appVersion
  pullSecrets: []

# The contents of korvet.yml, written nested. The chart sets each broker's id and advertised host.
# It installs no object store: add storage.remote.path for tiered topics.
# To use a Redis of your own, set redis.uri. With storage.remote.overflow: true, the largest topics are then tiered when
# it runs short, as they are in a replicated cluster.
korvet:
  broker:
    port: 9092
  http:
    port: 8080
  # To serve PostgreSQL's clients, add the lines below.
  # postgres:
  #   port: 5433
  log:
    format: json

# TLS on all ports, logins and ACLs, with the super user "admin".
security:
  generate: auto # true, unless the settings have logins of their own or allow-anonymous: true
  # Secrets of yours. Tools that run `helm template` need both, or each run generates new ones.
  adminSecret: "" # with the key "password"
  tlsSecret: "" # with the keys tls.crt and tls.key, as cert-manager writes them
  hosts: [] # further names and addresses for the generated certificate

# A replicated cluster, whose members each run a Redis. members, port and volume are fixed at installation.
peers:
  enabled: auto # true, unless the settings name a Redis or the installed release uses one
  members: 3 # or 5 or 7
  port: 9093
  volume:
    size: 10Gi # at least three times Redis's memory, for its file and the copies that it writes
    storageClass: "" # the default is the cluster's
    group: 10001 # the image's; use null where the platform assigns one, as OpenShift does
  antiAffinity: required # a node for each pod; with "preferred", losing one node may stop the cluster
  # A Secret of yours with the key "secret". Tools that run `helm template` need it, or each run generates a new one.
  existingSecret: ""
  # The arguments of `korvet backup restore` for a new release, such as [s3://backups/korvet]. Remove them afterwards.
  restore: []

# A second listener for clients outside the Kubernetes cluster, with one Service for each broker.
# In host and annotations, {id} stands for the broker's id.
external:
  enabled: false
  type: LoadBalancer # or NodePort
  port: 9094
  firstNodePort: 31090 # broker N gets this port plus N
  # Where clients reach a broker, such as "kafka-{id}.example.com". With NodePort, the default is its node's address.
  host: ""
  annotations: {}
  sourceRanges: [] # the networks that a load balancer admits
  # The listener has the TLS and SASL settings of korvet.broker, unless you override them here.
  listener: {}
  allowAnonymous: false # the chart otherwise refuses a listener without logins, even with korvet.allow-anonymous

# A Secret whose keys become environment variables, such as KORVET_REDIS_PASSWORD.
environmentSecret: ""
# Secrets to mount at /etc/korvet-secrets/NAME, for certificates and password files.
mountedSecrets: []

serviceAccountName: default
clusterDomain: cluster.local
# A member gives a quarter of its memory each to Redis and the broker, unless you set korvet.redis.child-maxmemory
# and korvet.memory-budget. The rest is for Redis's forks and replication buffers.
resources:
  requests: {cpu: "1", memory: 2Gi}
  limits: {memory: 2Gi}
podAnnotations: {}
nodeSelector: {}
tolerations: []
