package config

import "time"

// RecoveryFile holds the settings of the file in the object store from which korvet recover rebuilds Redis.
type RecoveryFile struct {
	Enabled  bool
	Interval time.Duration
	Key      string
}

const minRecoveryKey = 32

func recoveryFileSettings() []setting {
	of := func(c *Config) *RecoveryFile { return &c.Storage.Remote.RecoveryFile }
	const group = "korvet.storage.remote.recovery-file."
	return []setting{
		{name: group + "enabled", def: "true", field: func(c *Config) any { return &of(c).Enabled },
			doc: "Writes topics, settings, ACLs, quotas, views and committed offsets to the " +
				"[recovery file](recovery.md#the-recovery-file) in the object store. " +
				"If false, existing recovery files are ignored too."},
		{name: group + "interval", def: "30s", field: func(c *Config) any { return &of(c).Interval },
			check: between(100, 300_000),
			doc:   "How often changed offsets are written to the recovery file. Other changes are written within seconds."},
		{name: group + "encryption-key", field: func(c *Config) any { return &of(c).Key }, secret: true,
			check: recoveryKey,
			doc: "Random text of at least 32 characters that encrypts the users in the recovery file. Without it, " +
				"that file has no users. It does not encrypt [backups](../guides/backup.md#keeping-it-private)."},
	}
}

func recoveryKey(v any) string {
	if key, _ := v.(string); key != "" && len(key) < minRecoveryKey {
		return "must have at least 32 characters: generate one with openssl rand -base64 32"
	}
	return ""
}
