# All settings: 'korvet docs reference/settings'
# For a server with TLS and users, or a replicated cluster, run 'sudo korvet init' before the first start.
korvet:
  broker:
    host: 127.0.0.1
  http:
    host: 127.0.0.1
  redis:
    # With `child: true`, korvet runs its own Redis in data-dir, with an append-only file and a memory limit.
    # With `uri`, it uses yours (see 'korvet docs guides/own-redis'). Changing from one to the other moves no data.
    child: true
    data-dir: /var/lib/korvet/data
  storage:
    remote:
      path: file:///var/lib/korvet/tables
