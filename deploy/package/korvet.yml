# All settings: /usr/share/doc/korvet/docs/reference/settings.md
# Set up TLS and users (docs/guides/security.md) before you listen on other addresses.
# For a replicated cluster, replace these settings with those in docs/guides/installing.md.
korvet:
  broker:
    host: 127.0.0.1
  http:
    host: 127.0.0.1
  redis:
    # With `child: true`, korvet runs its own Redis in data-dir, with an append-only file and a memory limit.
    # With `uri`, it uses yours (docs/guides/durability.md). Changing from one to the other moves no data.
    child: true
    data-dir: /var/lib/korvet/data
  storage:
    remote:
      path: file:///var/lib/korvet/tables
