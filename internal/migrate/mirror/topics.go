package mirror

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/migrate"
)

// State is how far a topic has moved.
type State string

// The states of a topic.
const (
	NotStarted State = "not started" // the target does not have it
	Mirroring  State = "mirroring"
	CutOver    State = "cut over"
	Stopped    State = "stopped" // see the topic's problem
)

// topic is one incarnation of a source topic together with one of its target.
type topic struct {
	name   string
	ids    [2][16]byte
	exists [2]bool
	parts  []*partition // of the source
	// targetParts is the target's number of partitions. It lags when the source has added some.
	targetParts int

	mirror     bool
	protected  bool     // against deletion, at the target
	overrides  []string // the settings that do not follow the source
	overridden bool     // this run's Options.Configs have been applied

	compacted   bool  // at the source, or that is unknown
	tombstoneMs int64 // the source's delete.retention.ms, or 0 if that is unknown

	conflict error // why the two topics do not belong together, as of the last refresh
	refusal  error // why the target refused to create or change the topic, as of the last refresh
	broken   error // why the logs cannot be continued
}

func (t *topic) problem() error { return cmp.Or(t.conflict, t.broken, t.refusal) }

func (t *topic) state() State {
	switch {
	case t.conflict == nil && t.exists[target] && !t.mirror:
		return CutOver
	case t.problem() != nil:
		return Stopped
	case t.exists[target]:
		return Mirroring
	}
	return NotStarted
}

// onTarget returns the partitions that both sides have.
func (t *topic) onTarget() []*partition { return t.parts[:min(len(t.parts), t.targetParts)] }

// incomplete reports whether the target still lacks the topic or some of its partitions.
func (t *topic) incomplete() bool {
	lacksPartitions := t.state() == Mirroring && t.targetParts < len(t.parts)
	return lacksPartitions || t.state() == NotStarted
}

func (t *topic) ownRetention() bool { return topicconfig.OwnRetention(t.overrides) }

// origin returns the value of mirror.source for a topic of the source.
func (m *Move) origin(t *topic) string {
	return m.sourceCluster + "/" + base64.RawURLEncoding.EncodeToString(t.ids[source][:])
}

// refresh reads the topics and their leaders. If the move is writable, it first adds what the target lacks.
func (m *Move) refresh(ctx context.Context) error {
	if err := m.describe(ctx); err != nil {
		return err
	}
	if m.writable {
		changed, err := m.completeTarget(ctx)
		if err == nil && changed {
			err = m.describe(ctx)
		}
		if err != nil {
			return err
		}
	}
	m.refreshedAt = time.Now()
	m.publish()
	return nil
}

// publish shows the followers the current mirrors, and reports the topics that have stopped.
func (m *Move) publish() {
	var mirrors []topic
	for _, t := range m.sorted() {
		if t.state() == Mirroring {
			mirrors = append(mirrors, *t)
		} else if t.state() == Stopped && m.writable {
			m.notices.add("topic "+t.name, "stopped topic %s: %v", t.name, t.problem())
		}
	}
	m.followers.mirrors.Store(&mirrors)
}

// describe brings m.topics up to date.
func (m *Move) describe(ctx context.Context) error {
	listed, err := m.listWithCreated(ctx)
	if err != nil {
		return err
	}
	settings, err := m.clusters.readSettings(ctx, target, slices.Sorted(maps.Keys(listed[target])),
		topicconfig.MirrorEnable, topicconfig.MirrorSource, topicconfig.MirrorOverrides, topicconfig.DeletionProtection)
	if err != nil {
		return err
	}
	cleanup, err := m.clusters.readSettings(ctx, source, slices.Sorted(maps.Keys(listed[source])),
		"cleanup.policy", "delete.retention.ms")
	if err != nil {
		return err
	}
	topics := map[string]*topic{}
	for _, names := range listed {
		for name := range names {
			from, to := listed[source][name], listed[target][name]
			own := settings[name]
			unrelated := from == nil && !strings.HasPrefix(own.Values[topicconfig.MirrorSource], m.sourceCluster+"/")
			if unrelated || topics[name] != nil {
				continue
			}
			if own.Err != nil && kafkaadmin.Retriable(own.Err) { // its metadata and its settings disagree for a moment
				return own.Err
			}
			topics[name] = m.updateTopic(name, [2]*kmsg.MetadataResponseTopic{from, to}, own)
			topics[name].setCleanup(cleanup[name])
		}
	}
	m.topics = topics
	return nil
}

// listWithCreated is listTopics, but asks again while the target omits a mirror that this run has created. Otherwise
// one broker that has not heard of it yet would make it look not started, and a verification would leave it out.
func (m *Move) listWithCreated(ctx context.Context) (listed [2]map[string]*kmsg.MetadataResponseTopic, _ error) {
	isOmitted := func(name string) bool { return listed[target][name] == nil }
	err := migrate.RetryUnknownTopic(ctx, func() (err error) {
		listed, err = m.listTopics(ctx)
		if err == nil && slices.ContainsFunc(m.created, isOmitted) {
			return errMirrorOmitted
		}
		return err
	})
	if errors.Is(err, errMirrorOmitted) { // it is still missing, so it was deleted
		m.created = slices.DeleteFunc(m.created, isOmitted)
		return listed, nil
	}
	return listed, err
}

var errMirrorOmitted = fmt.Errorf("the target omits a new mirror: %w", kerr.UnknownTopicOrPartition)

// listTopics returns the metadata of the selected topics on both sides.
func (m *Move) listTopics(ctx context.Context) (listed [2]map[string]*kmsg.MetadataResponseTopic, _ error) {
	var clusters [2]string
	for _, s := range []side{source, target} {
		resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, m.clusters[s].Client)
		if err != nil {
			return listed, fmt.Errorf("list the topics of the %s: %w", s, err)
		}
		listed[s] = map[string]*kmsg.MetadataResponseTopic{}
		for i := range resp.Topics {
			if t := &resp.Topics[i]; t.Topic != nil && !t.IsInternal && m.o.Topics.match(*t.Topic) {
				if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
					return listed, fmt.Errorf("describe topic %s at the %s: %w", *t.Topic, s, err)
				}
				listed[s][*t.Topic] = t
			}
		}
		if resp.ClusterID != nil {
			clusters[s] = *resp.ClusterID
		}
		m.targetBrokers = m.targetBrokers[:0]
		for _, b := range resp.Brokers {
			m.targetBrokers = append(m.targetBrokers, b.NodeID)
		}
	}
	m.sourceCluster = clusters[source]
	if clusters[source] == clusters[target] {
		return listed, m.requireCopy(ctx)
	}
	return listed, nil
}

// requireCopy fails unless two sides with one cluster id are separate installations, such as a restored backup and its
// original.
func (m *Move) requireCopy(ctx context.Context) error {
	if m.betweenCopies {
		return nil
	}

	var identities [2]endpoint.Identity
	for _, s := range []side{source, target} {
		broker, _, err := kafkaadmin.Identify(ctx, m.clusters[s].Client)
		if err != nil {
			return fmt.Errorf("identify the %s: %w", s, err)
		}
		identities[s] = broker.Identity
	}

	m.betweenCopies = identities[source].Compare(identities[target]) == endpoint.Copy
	if !m.betweenCopies {
		return permanentf("%s and %s are the same cluster, and offsets can be kept only in another one",
			m.o.From.Name, m.o.To.Name)
	}
	return nil
}

// updateTopic returns the topic that both sides describe. It is a new one if either side has been re-created.
func (m *Move) updateTopic(name string, described [2]*kmsg.MetadataResponseTopic, own migrate.Settings) *topic {
	t := &topic{name: name}
	for s, d := range described {
		t.exists[s] = d != nil
		if d != nil {
			t.ids[s] = d.TopicID
		}
	}
	if known := m.topics[name]; known != nil && known.ids == t.ids && known.exists == t.exists {
		t = known
	}
	if d := described[source]; d != nil {
		for len(t.parts) < len(d.Partitions) {
			t.parts = append(t.parts, newPartition(t, int32(len(t.parts)), m.o.Skips))
		}
		t.setLeaders(source, d.Partitions)
	}
	if d := described[target]; d != nil {
		t.targetParts = len(d.Partitions)
		t.setLeaders(target, d.Partitions)
		t.mirror = own.Values[topicconfig.MirrorEnable] == "true"
		t.protected = topicconfig.Protected(own.Values)
		t.overrides = topicconfig.SplitList(own.Values[topicconfig.MirrorOverrides])
		t.conflict = cmp.Or(own.Err, m.checkOrigin(t, own.Values[topicconfig.MirrorSource]))
	}
	return t
}

func (t *topic) setCleanup(from migrate.Settings) {
	t.compacted = from.Err != nil || from.Compacted()
	t.tombstoneMs, _ = strconv.ParseInt(from.Values["delete.retention.ms"], 10, 64)
}

func (t *topic) setLeaders(s side, described []kmsg.MetadataResponseTopicPartition) {
	for _, d := range described {
		if d.Partition < 0 || int(d.Partition) >= len(t.parts) {
			continue
		}
		p := t.parts[d.Partition]
		p.leaders[s] = d.Leader
		if s == source && p.epoch != d.LeaderEpoch { // the new leader may have truncated
			p.epoch = d.LeaderEpoch
			p.located, p.tailChecked = false, false
		}
	}
}

// startAgain is the advice for a topic that cannot be continued.
const startAgain = "delete it at the target to copy it again, or leave it out of --topics"

// checkOrigin checks that an existing target was made from this source.
func (m *Move) checkOrigin(t *topic, origin string) error {
	switch {
	case !strings.HasPrefix(origin, m.sourceCluster+"/"):
		return errors.New("the target has a topic of that name that is no mirror of this source; " + startAgain)
	case !t.exists[source] && t.mirror:
		return errors.New("it was deleted at the source; delete it at the target, or leave it out of --topics")
	case t.exists[source] && origin != m.origin(t):
		return errors.New("it was deleted and created again at the source; " + startAgain)
	}
	return nil
}
