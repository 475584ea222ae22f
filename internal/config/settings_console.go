package config

import "time"

// Console configures the web console and /api/v1.
type Console struct {
	Enabled         bool
	SessionLifetime time.Duration
	// MaxPasswordLifetime limits new personal passwords.
	MaxPasswordLifetime time.Duration
}

func consoleSettings() []setting {
	return []setting{
		{name: "korvet.console.enabled", def: "true", field: func(c *Config) any { return &c.Console.Enabled },
			doc: "Serves the web console and `/api/v1` on the HTTP port."},
		{name: "korvet.console.session-lifetime", def: "12h",
			field: func(c *Config) any { return &c.Console.SessionLifetime }, check: atLeast(1000),
			doc: "How long a login on the console's login page lasts."},
		{name: "korvet.console.max-password-lifetime", def: "90d",
			field: func(c *Config) any { return &c.Console.MaxPasswordLifetime }, check: atLeast(1000),
			doc: "Longest lifetime that a user can give a [personal password](single-sign-on.md#personal-passwords)."},
	}
}
