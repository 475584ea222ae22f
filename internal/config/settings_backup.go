package config

import "time"

// Backup holds what is expected of korvet backup create.
type Backup struct {
	MaxAge time.Duration // 0 if no backups are expected
}

func backupSettings() []setting {
	return []setting{
		{name: "korvet.backup.max-age", def: "36h", field: func(c *Config) any { return &c.Backup.MaxAge }, check: atLeast(0),
			doc: "Age at which `korvet doctor` and the [alerts](../guides/monitoring.md#watching-backups) report the newest " +
				"backup as overdue. It schedules nothing. With 0, no backup is expected."},
	}
}
