package topicconfig

import (
	"fmt"
	"strings"
)

// Retention holds the limits that apply to a topic, whatever its settings say. -1 means no limit.
type Retention struct {
	Ms      int64  `json:"retention_ms" doc:"The limit that applies to the log. -1 if none does, as in a topic that is only compacted."`
	Bytes   int64  `json:"retention_bytes" doc:"The same for the size of each partition."`
	TableMs *int64 `json:"table_retention_ms,omitempty" doc:"Only for a table that keeps rows after they have left the log."`
}

// Retention returns the limits that apply to the topic.
func (e *Effective) Retention() Retention {
	if !e.Delete {
		return Retention{Ms: -1, Bytes: -1}
	}

	r := Retention{Ms: e.RetentionMs, Bytes: e.RetentionBytes}
	if e.KeepsHistory {
		r.TableMs = new(e.TableRetentionMs)
	}
	return r
}

// IdleRetention is a retention that is set on a topic and has no effect. Brokers accept it, as Kafka's do.
type IdleRetention struct {
	Name   string
	Reason string // completes "because", and ends with the cure
}

func (i IdleRetention) String() string { return i.Name + " has no effect, because " + i.Reason }

// IsRetention reports whether a setting limits the age or the size of what a topic keeps.
func IsRetention(name string) bool {
	return strings.HasSuffix(name, retentionMs) || strings.HasSuffix(name, retentionBytes)
}

// IdleRetentions returns the limits among a topic's own settings that have no effect, sorted by name.
func (e *Effective) IdleRetentions(own map[string]string) (idle []IdleRetention) {
	for _, name := range sortedKeys(own) {
		isLimit := own[name] != noLimit && own[name] != likeLog
		reason := e.WhyRetentionIsIdle(name)
		if isLimit && reason != "" {
			idle = append(idle, IdleRetention{name, reason})
		}
	}
	return idle
}

// CheckRetention refuses a limit among the settings that a user has just typed, if the cleanup policy ignores it. The
// user expects records to be deleted, and they never would be. Other idle limits can be set ahead of their use.
func (e *Effective) CheckRetention(typed map[string]string) error {
	for _, idle := range e.IdleRetentions(typed) {
		if !e.Delete && limitsLog(idle.Name) {
			return fmt.Errorf("%s would have no effect, because %s", idle.Name, idle.Reason)
		}
	}
	return nil
}

// WhyRetentionIsIdle says why a limit in a setting would do nothing, and how to cure that. It returns "" if the limit
// would apply, and for other settings.
func (e *Effective) WhyRetentionIsIdle(name string) string {
	isLocal := name == localRetentionMs || name == localRetentionBytes
	switch {
	case limitsLog(name) && !e.Delete && e.Compact:
		return "the topic is only compacted: set cleanup.policy=compact,delete to also delete old records, even the latest " +
			"of a key"
	case limitsLog(name) && !e.Delete:
		return "the topic has no cleanup policy: set cleanup.policy=delete"
	case limitsLog(name) && e.followsSource:
		return "the mirror keeps what its source keeps: add the setting to " + MirrorOverrides
	case isLocal && !e.RemoteStorage:
		return "the topic is not tiered: set " + remoteStorageEnable + "=true"
	case name == deleteRetentionMs && !e.Compact:
		return "it limits only the tombstones of a compacted topic: set " + retentionMs + " to limit records"
	}
	return ""
}

func limitsLog(name string) bool { return name == retentionMs || name == retentionBytes }

// Described resolves the settings that a broker has described for a topic, which include the inherited ones.
func Described(topic string, values map[string]string) Effective {
	s, _ := New(Options{RemoteStorage: true}) // Without defaults and patterns, there are no problems.
	return s.Effective(topic, values)
}
