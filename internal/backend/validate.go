package backend

import "github.com/korvet-io/korvet/internal/config"

// ValidateSettings runs the startup checks that package config cannot do itself. It connects to nothing.
func ValidateSettings(c *config.Config) error {
	for _, r := range []config.Redis{c.Redis, c.Messages} {
		if _, err := StreamOptions(r, c.Storage); err != nil {
			return err
		}
	}
	_, err := TopicSchema(c)
	return err
}
