package tables

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strconv"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// These properties describe the topic, so that it can be restored after Redis has lost it.
const (
	// PartitionsProperty is the topic's number of partitions.
	PartitionsProperty = "korvet.partitions"
	// ConfigsProperty is a JSON object of the topic's explicitly set configs.
	ConfigsProperty = "korvet.topic-configs"
	// pinsProperty says which of those configs korvet has pinned. See topicconfig.SplitPins.
	pinsProperty = "korvet.topic-pinned"
	// TopicVersionProperty is the version of the topic that had these partitions and configs.
	TopicVersionProperty = "korvet.topic-version"
	// DeletingProperty is set to "true" before the first of the table's objects is deleted, so that the remains are
	// never mistaken for a log.
	DeletingProperty = "korvet.deleting"
)

// About describes a table and its topic.
type About struct {
	Topic      string
	TopicID    uuid.UUID
	Partitions int32             // greater than every partition that has records in the table
	Configs    map[string]string // the topic's explicitly set configs
	Deleting   bool              // the table is being deleted, so records may be missing
	UpdatedMs  int64             // the time of the last commit, by the committer's clock
	Version    int64             // the metadata file's number
	Bytes      int               // the metadata file's size
	Snapshots  int
	// TopicVersion is the topic's version with these Partitions and Configs, or 0 if it is unknown.
	TopicVersion int64
}

// About returns the description stored in the state's properties.
func (s *State) About() (About, error) {
	m := s.Metadata()
	p := m.Properties()
	a := About{
		Topic: p[TopicProperty], Deleting: p[DeletingProperty] == "true", UpdatedMs: m.LastUpdatedMillis(),
		Version: s.version.Number, Bytes: len(s.version.Raw), Snapshots: len(m.Snapshots()),
		Configs: map[string]string{},
	}
	fail := func(name string, err error) (About, error) {
		return About{}, fmt.Errorf("read %s: property %s: %w", s.version.Location, name, err)
	}

	id, err := uuid.Parse(p[TopicIDProperty])
	if err != nil {
		return fail(TopicIDProperty, err)
	}
	a.TopicID = id

	if text, ok := p[PartitionsProperty]; ok {
		n, err := strconv.ParseInt(text, 10, 32)
		if err != nil {
			return fail(PartitionsProperty, err)
		}
		a.Partitions = int32(n)
	}
	for partition := range s.Ends {
		a.Partitions = max(a.Partitions, partition+1)
	}

	if text, ok := p[ConfigsProperty]; ok {
		if err := json.Unmarshal([]byte(text), &a.Configs); err != nil {
			return fail(ConfigsProperty, err)
		}
	}
	a.Configs = topicconfig.JoinPins(a.Configs, p[pinsProperty])
	a.TopicVersion = s.TopicVersion()

	if a.Topic == "" {
		return fail(TopicProperty, fmt.Errorf("it is missing"))
	}
	return a, nil
}

// TopicVersion returns About.TopicVersion.
func (s *State) TopicVersion() int64 {
	version, _ := strconv.ParseInt(s.Property(TopicVersionProperty), 10, 64) // versions before 0.4.0 do not set it
	return version
}

// Deleting reports whether the table is being deleted.
func (s *State) Deleting() bool { return s.Property(DeletingProperty) == "true" }

// TopicProperties returns the table properties that are needed to restore a topic after Redis has lost it.
func TopicProperties(partitions int32, configs map[string]string, version int64) (map[string]string, error) {
	configs, pins := topicconfig.SplitPins(configs)
	if configs == nil {
		configs = map[string]string{}
	}
	text, err := json.Marshal(configs) // sorts the keys, so the text is stable
	if err != nil {
		return nil, fmt.Errorf("encode topic configs: %w", err)
	}

	properties := map[string]string{
		PartitionsProperty: strconv.Itoa(int(partitions)), ConfigsProperty: string(text),
		TopicVersionProperty: strconv.FormatInt(version, 10),
	}
	if pins != "" {
		properties[pinsProperty] = pins
	}
	return properties, nil
}

// RemoveTopicProperties deletes what TopicProperties may have set.
func RemoveTopicProperties(properties map[string]string) {
	for _, name := range []string{PartitionsProperty, ConfigsProperty, pinsProperty, TopicVersionProperty} {
		delete(properties, name)
	}
}

// Describe updates the table's TopicProperties on top of base, and adds the isolation levels that releases before 0.5.0
// did not set. It returns base if all are current.
func (t *Table) Describe(
	ctx context.Context, base *State, partitions int32, configs map[string]string, version int64,
) (*State, error) {
	wanted, err := TopicProperties(partitions, configs, version)
	if err != nil {
		return nil, err
	}
	if wanted[pinsProperty] == "" && base.Property(pinsProperty) != "" {
		wanted[pinsProperty] = "" // This clears it.
	}

	current := func(name string) bool { return base.Property(name) == wanted[name] }
	missing := missingIsolation(base.Metadata().Properties())
	if current(PartitionsProperty) && current(ConfigsProperty) && current(pinsProperty) && len(missing) == 0 {
		return base, nil
	}
	maps.Copy(wanted, missing)
	return t.SetProperties(ctx, base, wanted)
}
