replicas: 3

# Build deploy/Dockerfile and push it to your registry.
image:
  repository: korvet
  tag: "" # the default is the chart's appVersion
  pullSecrets: []

# The contents of korvet.yml, written nested. The chart sets each broker's id and advertised host.
# It installs neither Redis nor an object store: add storage.remote.path for tiered topics.
# With storage.remote.overflow: true, the largest topics are also tiered when Redis runs short.
korvet:
  memory-budget: 1GB
  broker:
    port: 9092
  http:
    port: 8080
    tls: false
  redis:
    uri: redis://redis:6379
  log:
    format: json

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
  allowAnonymous: false # the chart otherwise refuses a listener without SASL or client certificates

# A Secret whose keys become environment variables, such as KORVET_REDIS_PASSWORD.
environmentSecret: ""
# Secrets to mount at /etc/korvet-secrets/NAME, for certificates and password files.
mountedSecrets: []

serviceAccountName: default
clusterDomain: cluster.local
resources:
  requests: {cpu: "1", memory: 1536Mi}
  limits: {memory: 1536Mi}
podAnnotations: {}
nodeSelector: {}
tolerations: []
