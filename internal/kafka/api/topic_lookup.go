package api

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/record/compress"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// topicLookup finds the topics that requests name, and caches their effective settings.
type topicLookup struct {
	topics Topics
	schema *topicconfig.Schema

	effective effectiveCache
}

// authorizedTopic finds a topic by name or by id and checks the route's operation on it. A name is checked first, so
// that a denial does not reveal whether the topic exists.
func (l *topicLookup) authorizedTopic(c *call, byID bool, name string, id [16]byte) (*metadata.Topic, error) {
	if byID {
		t, err := l.find(c, topicRef{byID: true, id: id})
		if err != nil {
			return nil, fmt.Errorf("find topic id %x: %w", id, err)
		}
		if err := c.authorize(acl.Topic, t.Name); err != nil {
			return nil, err
		}
		return t, nil
	}
	if err := c.authorize(acl.Topic, name); err != nil {
		return nil, err
	}
	t, err := l.find(c, topicRef{name: name})
	if err != nil {
		return nil, fmt.Errorf("find topic %q: %w", name, err)
	}
	return t, nil
}

// topicRef is how a request names a topic.
type topicRef struct {
	byID bool
	name string
	id   [16]byte
}

// missingTopic is the last topic that a request named and that did not exist.
type missingTopic struct {
	ref topicRef
	err error // nil if there was none
}

// find looks a topic up. Fetches do so for each partition, and each miss reads Redis, so a request remembers its last
// miss.
func (l *topicLookup) find(c *call, ref topicRef) (t *metadata.Topic, err error) {
	if c.missing.err != nil && c.missing.ref == ref {
		return nil, c.missing.err
	}

	if ref.byID {
		t, err = l.topics.TopicByID(c.ctx, ref.id)
	} else {
		t, err = l.topics.Topic(c.ctx, ref.name)
	}
	if isUnknown(err) {
		c.missing = missingTopic{ref, err}
	}
	return t, err
}

// viewByName and viewByID look up and authorize a topic, and return it with its effective settings.
func (l *topicLookup) viewByName(c *call, name string) (*topicView, error) {
	return l.viewOf(l.authorizedTopic(c, false, name, [16]byte{}))
}

func (l *topicLookup) viewByID(c *call, id [16]byte) (*topicView, error) {
	return l.viewOf(l.authorizedTopic(c, true, "", id))
}

func (l *topicLookup) viewOf(t *metadata.Topic, err error) (*topicView, error) {
	if err != nil {
		return nil, err
	}
	return l.view(t), nil
}

// view returns t with its effective settings.
func (l *topicLookup) view(t *metadata.Topic) *topicView {
	l.effective.mu.RLock()
	v := l.effective.byName[t.Name]
	l.effective.mu.RUnlock()
	if v != nil && v.Topic == t {
		return v
	}
	v = &topicView{Topic: t, Effective: l.schema.Effective(t.Name, t.Configs)}
	if v.Compression != "producer" {
		// The schema has validated the value, so parsing cannot fail.
		if codec, err := batch.ParseCodec(v.Compression); err == nil {
			v.recompress = true
			v.codec, v.level = codec, v.levelOf(codec)
		}
	}
	if codec, err := compress.Parse(v.StorageCompression); err == nil { // likewise
		v.values = partition.Values{Codec: codec, Dictionary: v.StorageDictionary}
		v.values.FetchUncompressed = codec != compress.None && v.recompress && v.codec == batch.None
	}
	l.effective.mu.Lock()
	defer l.effective.mu.Unlock()
	cached := len(l.effective.byName)
	mostlyDeleted := cached >= minCachedViews && cached > 2*len(l.topics.All())
	if l.effective.byName == nil || mostlyDeleted {
		l.effective.byName = make(map[string]*topicView)
	}
	l.effective.byName[t.Name] = v
	return v
}

// existingTopic validates a topic name and looks the topic up.
func (l *topicLookup) existingTopic(ctx context.Context, name string) (*metadata.Topic, error) {
	if err := checkTopicName(name); err != nil {
		return nil, err
	}
	return l.topics.Topic(ctx, name)
}

// existingPartition finds the topic of a partition that a request names. The caller has authorized the request.
func (l *topicLookup) existingPartition(ctx context.Context, topic string, p int32) (*topicView, error) {
	view, err := l.viewOf(l.topics.Topic(ctx, topic))
	if err != nil {
		return nil, fmt.Errorf("find topic %q: %w", topic, err)
	}
	if !view.has(p) {
		return nil, fmt.Errorf("partition %d of %s, which has %d: %w",
			p, topic, view.Partitions, partition.ErrUnknownPartition)
	}
	return view, nil
}

// assignment converts an assignment and adds the topic names.
func (l *topicLookup) assignment(c *call, list []group.TopicPartitions) kmsg.Assignment {
	r := kmsg.NewAssignment()
	for _, p := range list {
		t, err := l.topics.TopicByID(c.ctx, p.Topic)
		if err != nil {
			continue // deleted, or the lookup failed
		}
		r.TopicPartitions = append(r.TopicPartitions, kmsg.AssignmentTopicPartition{
			TopicID: t.ID, Topic: t.Name, Partitions: p.Partitions,
		})
	}
	return r
}
