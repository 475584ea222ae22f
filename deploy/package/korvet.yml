# All settings: /usr/share/doc/korvet/docs/reference/settings.md
# Set up TLS and users (docs/guides/security.md) before you listen on other addresses.
# For a replicated cluster, replace these settings with those in docs/guides/installing.md.
korvet:
  broker:
    host: 127.0.0.1
  http:
    host: 127.0.0.1
  redis:
    # Records are as durable as this Redis: turn on appendonly there, and set maxmemory.
    uri: redis://localhost:6379
  storage:
    remote:
      path: file:///var/lib/korvet/tables
      # Tiers the largest topics when Redis nears its maxmemory.
      # overflow: true
