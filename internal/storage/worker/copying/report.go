package copying

import (
	"fmt"
	"maps"
	"strings"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/metadata"
)

// Report logs the outcome of a topic's round: each distinct failure once, and the recovery.
func (c *Copier) Report(topic *metadata.Topic, err error) {
	text := ""
	if err != nil {
		text = maskIDs(err.Error())
	}
	c.mu.Lock()
	before := c.failures[topic.ID]
	if text == "" {
		delete(c.failures, topic.ID)
	} else {
		c.failures[topic.ID] = text
	}
	c.mu.Unlock()
	switch {
	case text == before:
	case err == nil:
		c.Log.Info("copying to the remote tier works again", "topic", topic.Name)
	default:
		c.Log.Warn("cannot copy some records to the remote tier: trying again at each tick", "topic", topic.Name,
			"error", err)
	}
}

// Failing returns an error while the last round of some topic failed. It leaves out the cause, since its text is
// served without authentication.
func (c *Copier) Failing() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.failures) == 0 {
		return nil
	}
	return fmt.Errorf("copying to the remote tier fails for %d topic(s); korvet doctor and their table pages "+
		"show the cause", len(c.failures))
}

// Failures returns why the last round failed, by topic id.
func (c *Copier) Failures() map[uuid.UUID]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.failures)
}

// maskIDs replaces file names and request IDs, which differ on each attempt, so that repeats of a failure compare
// equal.
func maskIDs(text string) string {
	words := strings.Fields(text)
	for i, w := range words {
		isRequestID := i > 0 && strings.HasSuffix(words[i-1], "ID:")
		if isRequestID || strings.Contains(w, ".parquet") {
			words[i] = "_"
		}
	}
	return strings.Join(words, " ")
}
