package api

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/schema/registry"
)

// authorizeSubject checks one of a topic's settings. Naming a subject shows its fields in the topic's table, so the
// caller must be allowed to read it.
func (c *call) authorizeSubject(topic, setting string, value *string) error {
	namesSubject := setting == topicconfig.KeySubject || setting == topicconfig.ValueSubject
	if !namesSubject || value == nil {
		return nil
	}

	subject := strings.TrimSpace(*value)
	if subject == "" || registry.TopicOf(subject) == topic || registry.Allows(c.access, registry.Read, subject) {
		return nil
	}
	return refuse(kerr.TopicAuthorizationFailed, "%s=%s needs DESCRIBE on topic %s.",
		setting, subject, registry.TopicOf(subject))
}

// authorizeChange checks the resource whose settings change, and the subjects that those name.
func (c *call) authorizeChange(change *configChange) error {
	err := c.authorizeConfigs(change.kind, change.name)
	if err != nil || change.kind != kmsg.ConfigResourceTypeTopic {
		return err
	}

	for _, s := range change.settings {
		if err := c.authorizeSubject(change.name, s.name, s.value); err != nil {
			return err
		}
	}
	return nil
}
