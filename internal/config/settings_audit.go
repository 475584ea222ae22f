package config

// Audit configures the audit log.
type Audit struct {
	File    string // empty: the main log
	Queries bool
}

// AuditFileSetting names the file of the audit log.
const AuditFileSetting = "korvet.audit.file"

func auditSettings() []setting {
	return []setting{
		{name: AuditFileSetting, field: func(c *Config) any { return &c.Audit.File },
			doc: "File to which the [audit log](audit.md) is appended as JSON lines. Its directory must exist. " +
				"Without a file, the entries go to the main log, whatever its level."},
		{name: "korvet.audit.queries", def: "false", field: func(c *Config) any { return &c.Audit.Queries },
			doc: "Adds the queries of the console, the query API and the PostgreSQL port to the audit log, " +
				"without their literals and parameters."},
	}
}
