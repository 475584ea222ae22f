package worker

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/dictionary"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// Dictionaries reads and removes the zstd dictionaries in Redis. It gives the same guarantees as Redis.
type Dictionaries interface {
	DictionaryUse(ctx context.Context, keys redisstream.Keys) (dictionary.Use, error)
	DropDictionaries(ctx context.Context, keys redisstream.Keys, c redisstream.Claim,
		d dictionary.Drop) (int64, error)
	CountDictionaries(ctx context.Context, keys []dictionary.Keys) ([]int64, error)
	UnheldDictionaries(ctx context.Context, keys dictionary.Keys, partitions []redisstream.Keys) ([]uint32, error)
	ForgetDictionaries(ctx context.Context, keys dictionary.Keys, fence int64, ids []uint32) (int64, error)
}

// dictionaryCleaner removes unused zstd dictionaries in two steps. A partition's copy of a dictionary is removed once
// the log start has passed all records that were written with it. The topic's copy is removed once no partition has it.
type dictionaryCleaner struct {
	store     Dictionaries
	redis     Shards
	namespace string
	leases    *bucketLeases
	topics    *topicView
	statuses  *statusReader
	failures  *failureHandler
	observer  Observer
	log       *slog.Logger

	last dictionaryChecks
}

// dictionaryChecks holds the results of the last tick, so that unchanged partitions and topics are not read again.
type dictionaryChecks struct {
	partitions map[partition.Ref]dictionaryCheck
	topics     map[uuid.UUID]dictionaryCheck
}

// dictionaryCheck is the result of checking the dictionaries of one partition or topic.
type dictionaryCheck struct {
	topic uuid.UUID
	fence int64 // at the time of the check; under another lease, another worker may have dropped dictionaries
	count int64
	// due triggers the next check. For a partition it is the log start at which the next dictionary becomes unused. For
	// a topic it is the number of dictionaries that its partitions had.
	due int64
}

// clean removes the dictionaries that no record needs.
func (c *dictionaryCleaner) clean(ctx context.Context, targets []tick.Target) error {
	checked := dictionaryChecks{map[partition.Ref]dictionaryCheck{}, map[uuid.UUID]dictionaryCheck{}}
	held, active := map[uuid.UUID]int64{}, map[uuid.UUID]bool{}
	for i := range targets {
		t := &targets[i]
		if t.Status.Dictionaries > 1 {
			found, err := c.cleanPartition(ctx, t, c.last.partitions[t.Ref])
			if err := c.failures.handle(t, err); err != nil {
				return err
			}
			if err == nil {
				checked.partitions[t.Ref] = found
			}
			if found.count < t.Status.Dictionaries {
				delete(c.last.topics, t.Ref.ID)
				c.statuses.markChanged(t.Ref)
			}
			t.Status.Dictionaries = found.count
		}
		held[t.Ref.ID] += t.Status.Dictionaries
		active[t.Ref.ID] = active[t.Ref.ID] || !t.Idle
	}
	err := c.cleanTopics(ctx, held, active, checked.topics)
	c.last = checked
	return err
}

// cleanPartition removes a partition's unused dictionaries. known is the result of its last check.
func (c *dictionaryCleaner) cleanPartition(ctx context.Context, t *tick.Target,
	known dictionaryCheck) (dictionaryCheck, error) {
	oldest := oldestEntry(t)
	check := dictionaryCheck{topic: t.Ref.ID, fence: t.Fence, count: t.Status.Dictionaries, due: known.due}
	if known == check && oldest < known.due {
		return known, nil
	}
	check.due = 0
	use, err := c.store.DictionaryUse(ctx, t.Keys)
	if err != nil || use.Incomplete { // retry next tick
		return check, err
	}
	since, ids := unusedDictionaries(use.From, oldest)
	dropped := int64(0)
	for page := range slices.Chunk(ids, dictionary.DropStep) {
		if err := c.leases.ensure(ctx); err != nil {
			return check, err
		}
		n, err := c.store.DropDictionaries(ctx, t.Keys, t.Claim(), dictionary.Drop{
			Token: use.Token, Below: oldest, Since: since, IDs: page,
		})
		if err != nil {
			return check, err
		}
		dropped += n
	}
	check.count -= dropped
	if dropped < int64(len(ids)) { // a broker wrote meanwhile: retry next tick
		return check, nil
	}
	for _, id := range ids {
		delete(use.From, id)
	}
	check.due = nextDue(use.From)
	if dropped > 0 {
		c.log.Info("dropped zstd dictionaries that no record uses",
			"topic", t.Ref.Topic, "partition", t.Ref.Partition, "dictionaries", ids)
	}
	return check, nil
}

// oldestEntry returns an offset below which no stream of the partition has an entry. It can be below the log start, so
// that native Redis readers also find the dictionary of every entry.
func oldestEntry(t *tick.Target) int64 {
	status := &t.Status
	switch {
	case len(status.Segments) > 0:
		return min(status.LocalStart, status.Segments[0].Base)
	case status.Length > 0:
		return min(status.LocalStart, int64(min(status.First.Seq, math.MaxInt64)))
	}
	return status.LocalStart
}

// unusedDictionaries lists the dictionaries that no record at or above oldest uses. from maps each dictionary to the
// offset at which its latest use began. since is the dictionary that replaced them all at or before oldest.
func unusedDictionaries(from map[uint32]int64, oldest int64) (since uint32, ids []uint32) {
	latest := int64(-1)
	for id, offset := range from {
		if offset <= oldest && offset > latest {
			since, latest = id, offset
		}
	}
	for id, offset := range from {
		if offset < latest {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return since, ids
}

// nextDue returns the log start at which the next dictionary becomes unused: the second lowest offset in from.
func nextDue(from map[uint32]int64) int64 {
	lowest, next := int64(math.MaxInt64), int64(math.MaxInt64)
	for _, offset := range from {
		switch {
		case offset < lowest:
			lowest, next = offset, lowest
		case offset > lowest:
			next = min(next, offset)
		}
	}
	return next
}

// topicFields counts the other fields in the hash of a topic's dictionaries: newest, sum and ratio. A fence field may
// exist too.
const topicFields = 3

// cleanTopics removes the topics' dictionaries that no partition has. held counts the dictionaries in each topic's
// partitions. The results are added to checked.
func (c *dictionaryCleaner) cleanTopics(ctx context.Context, held map[uuid.UUID]int64, active map[uuid.UUID]bool,
	checked map[uuid.UUID]dictionaryCheck) error {
	topics := slices.DeleteFunc(c.topics.owned(), func(t *metadata.Topic) bool {
		known, ok := c.last.topics[t.ID]
		if ok && !active[t.ID] && known.due == held[t.ID] {
			checked[t.ID] = known
			return true
		}
		return !t.Config.StorageDictionary
	})
	keys := make([]dictionary.Keys, len(topics))
	for i, t := range topics {
		keys[i] = dictionary.NewKeys(c.namespace, t.Name, partition.Ref{ID: t.ID}.TopicID())
	}
	counts, err := c.store.CountDictionaries(ctx, keys)
	if err != nil && sharded(c.redis) { // unused dictionaries can wait for a failed shard
		c.observer.WorkerFailed("dictionaries")
		return ctx.Err()
	} else if err != nil {
		return err
	}
	for i, t := range topics {
		check := dictionaryCheck{topic: t.ID, fence: c.leases.fence(t.Name), count: counts[i], due: held[t.ID]}
		if counts[i] <= topicFields+1 || c.last.topics[t.ID] == check {
			checked[t.ID] = check
			continue
		}
		dropped, err := c.cleanTopic(ctx, t, keys[i])
		check.count -= dropped
		switch {
		case err == nil:
			checked[t.ID] = check
		case c.failures.endsTick(err):
			return err
		default:
			c.observer.WorkerFailed("dictionaries")
			c.log.Warn("cannot check a topic's zstd dictionaries: trying again at the next tick",
				"topic", t.Name, "error", err)
		}
	}
	return nil
}

// cleanTopic removes the dictionaries of one topic that no partition has.
func (c *dictionaryCleaner) cleanTopic(ctx context.Context, t *metadata.Topic,
	keys dictionary.Keys) (dropped int64, err error) {
	partitions := make([]redisstream.Keys, t.Partitions)
	for p := range t.Partitions {
		partitions[p] = redisstream.NewKeys(c.namespace, t.Name, p)
	}
	ids, err := c.store.UnheldDictionaries(ctx, keys, partitions)
	if err != nil {
		return 0, err
	}
	for page := range slices.Chunk(ids, dictionary.DropStep) {
		if err := c.leases.ensure(ctx); err != nil {
			return dropped, err
		}
		n, err := c.store.ForgetDictionaries(ctx, keys, c.leases.fence(t.Name), page)
		if err != nil {
			return dropped, fmt.Errorf("topic %s: %w", t.Name, err)
		}
		dropped += n
	}
	if dropped > 0 {
		c.log.Info("dropped zstd dictionaries that no partition needs", "topic", t.Name, "dictionaries", ids)
	}
	return dropped, nil
}
