// Package recoveryfile keeps copies of a cluster's state in the object store, so that korvet recover can restore what
// the tables do not hold: topics, dynamic settings, ACLs, quotas, views, users, schemas and committed offsets. See
// docs/adr/redis-loss.md#the-recovery-file.
package recoveryfile

import (
	"encoding/base64"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/coordinator/groupcoord"
)

// The hashes that are copied field by field. Each name follows the namespace in a Redis key.
const (
	Configs = "configs"
	ACLs    = "acls"
	Quotas  = "quotas"
	Views   = "views"
	Schemas = "schemas" // the registry's index; the schemas have objects of their own
	Users   = "users"   // only stored encrypted
)

// State is one version of the backup. Readers ignore fields that they do not know, so later releases may add some.
type State struct {
	ClusterID  string    `json:"cluster_id"`
	Generation string    `json:"generation"`
	Number     int64     `json:"number"`
	CreatedBy  string    `json:"created_by"`
	Time       time.Time `json:"time"`
	// Format is the installation's storage format.
	Format int `json:"format,omitempty"`
	// OffsetsTime is when the committed offsets and the bounds of the logs were read.
	OffsetsTime time.Time `json:"offsets_time"`
	Content
	// Revisions has the revision at which each hash was read, also for those that are left out.
	Revisions map[string]string `json:"revisions,omitempty"`
	// SealedUsers is the encrypted hash of users. It is empty without a key.
	SealedUsers []byte `json:"sealed_users,omitempty"`
}

// Content is the part of a State that decides whether a new version is needed. All lists are sorted.
type Content struct {
	Topics []Topic            `json:"topics"`
	Hashes map[string][]Field `json:"hashes"` // by name; empty hashes and Users are left out
	Groups []Group            `json:"groups"`
	// HasUsers is set if the cluster had users, whether or not they are in the backup.
	HasUsers bool `json:"has_users,omitempty"`
	// AlwaysServed is that of metadata.Installation.
	AlwaysServed bool `json:"always_served,omitempty"`
}

// Empty reports that there is nothing to restore.
func (c *Content) Empty() bool { return len(c.Topics)+len(c.Hashes)+len(c.Groups) == 0 }

// Topic is a topic's definition, and the last known bounds of its logs.
type Topic struct {
	Name    string            `json:"name"`
	ID      uuid.UUID         `json:"id"`
	Configs map[string]string `json:"configs,omitempty"`
	Logs    []Bounds          `json:"logs"` // one for each partition
	Version int64             `json:"version,omitempty"`
	Pinned  string            `json:"pinned,omitempty"` // see topicconfig.SplitPins
}

// Bounds are the log start offset and the log end offset of a partition.
type Bounds struct {
	Start int64 `json:"start,omitempty"`
	End   int64 `json:"end,omitempty"`
	// Trimmed is the offset below which DeleteRecords has removed records, also from a table that outlives the log.
	Trimmed int64 `json:"trimmed,omitempty"`
	// NextEpoch is one above the log's leader epoch, or 0 if that is unknown.
	NextEpoch int32 `json:"next_epoch,omitempty"`
}

// Field is the name and the value of a hash's field.
type Field [2]Text

// Group is a consumer group with committed offsets, or a share group.
type Group struct {
	Name    Text     `json:"name"`
	Offsets []Offset `json:"offsets"`
	Shares  []Share  `json:"shares,omitempty"`
	// Writers and the commit times order the offsets against those in Redis. Versions before 0.5.0 stored neither.
	Writers groupcoord.Writers `json:"writers,omitempty"`
}

// Offset is a committed offset.
type Offset struct {
	TopicID     uuid.UUID `json:"topic_id"`
	Partition   int32     `json:"partition"`
	Offset      int64     `json:"offset"`
	LeaderEpoch int32     `json:"leader_epoch"`
	Metadata    Text      `json:"metadata,omitempty"`
	CommitMs    int64     `json:"commit_ms,omitempty"`
}

// withoutOrder returns a copy without writers and commit times.
func (g Group) withoutOrder() Group {
	g.Writers = nil
	g.Offsets = slices.Clone(g.Offsets)
	for i := range g.Offsets {
		g.Offsets[i].CommitMs = 0
	}
	return g
}

// Text is a string that a client chose. JSON would replace invalid UTF-8, so such a string is stored in base64.
type Text string

const binaryPrefix = "base64:"

// MarshalText implements encoding.TextMarshaler.
func (t Text) MarshalText() ([]byte, error) {
	if utf8.ValidString(string(t)) && !strings.HasPrefix(string(t), binaryPrefix) {
		return []byte(t), nil
	}
	return base64.StdEncoding.AppendEncode([]byte(binaryPrefix), []byte(t)), nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (t *Text) UnmarshalText(text []byte) (err error) {
	if encoded, ok := strings.CutPrefix(string(text), binaryPrefix); ok {
		text, err = base64.StdEncoding.DecodeString(encoded)
	}
	*t = Text(text)
	return err
}
