package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/record/epoch"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/storage/worker/leases"
)

// Source is where the tables and backups are.
type Source struct {
	remote.Settings
	Store objstore.Store
	// Schema resolves topic settings with the defaults of the configuration file.
	Schema *topicconfig.Schema

	IgnoreBackups bool
	Backup        string // the location of the backup to use; empty for the newest
	Key           string // decrypts the users
}

// Archive returns the namespace's backups.
func (s Source) Archive() *recoveryfile.Archive {
	return recoveryfile.NewArchive(s.Store, s.NamespaceFolder())
}

// Target is the Redis to rebuild, which may be separate for metadata and messages.
type Target struct {
	Metadata *metadata.Restorer
	Messages *redisstream.Store
	// MessagesRestorer marks the Redis for messages. It is nil if that also holds the metadata.
	MessagesRestorer *metadata.Restorer
}

func (t Target) backupRedis() recoveryfile.Redis {
	return recoveryfile.Redis{Client: t.Metadata.Redis, Namespace: t.Metadata.Namespace}
}

// ErrRefused means that state in Redis conflicts with the plan. Nothing was changed.
var ErrRefused = errors.New("nothing was changed")

const (
	// parallelism is how many topics or groups are read or restored at a time.
	parallelism = 16
	brokerPoll  = 250 * time.Millisecond
)

// NewPlan reads the tables and the backup, and compares them with Redis. It writes nothing. With ErrRefused it still
// returns the complete plan.
func NewPlan(ctx context.Context, s Source, t Target) (*Plan, error) {
	p := &Plan{Topics: []Topic{}, Left: []Left{}, Hashes: []Hash{}, Groups: []Group{}, NotRestored: []string{}}
	found, err := p.inspect(ctx, t)
	if err != nil {
		return nil, err
	}
	p.lost = p.lost || s.Backup != ""
	for _, step := range []func() error{
		func() error { return p.readTables(ctx, s, found) },
		func() error { return p.readBackup(ctx, s) },
		func() error { p.checkBackupAge(); return p.addBackupTopics(ctx, t, found) },
		func() error {
			return inParallel(ctx, len(p.Topics), func(ctx context.Context, i int) error {
				return p.Topics[i].compare(ctx, s.Namespace, t.Messages, found)
			})
		},
		func() error { return p.suspendRetention(ctx, s, t, found) },
		func() error { return p.planHashes(ctx, s, t.backupRedis()) },
		func() error { return p.planSchemas(ctx, s, t.backupRedis()) },
		func() error { return p.planGroups(ctx, t) },
	} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	p.listLostRecords()
	var problems []string
	for _, n := range found.Live {
		problems = append(problems, fmt.Sprintf("broker %d runs on %s:%d: stop it first", n.ID, n.Host, n.Port))
	}
	for i := range p.Topics {
		problems = append(problems, p.Topics[i].problems()...)
	}
	if len(problems) > 0 {
		return p, fmt.Errorf("%w: %s", ErrRefused, strings.Join(problems, "; "))
	}
	return p, nil
}

// inspect reads what Redis still has. Brokers halt when they notice a loss, so it waits for their last heartbeats to
// expire.
func (p *Plan) inspect(ctx context.Context, t Target) (*metadata.StoredState, error) {
	found, err := t.Metadata.ReadState(ctx)
	if err != nil {
		return nil, err
	}
	messages := found.Installation
	if m := t.MessagesRestorer; m != nil {
		messages, err = metadata.ReadInstallation(ctx, m.Redis, m.Namespace)
		if err != nil {
			return nil, err
		}
	}
	p.Cluster = cmp.Or(found.ClusterID, messages.ClusterID)
	if messages.ClusterID != "" && messages.ClusterID != p.Cluster {
		return nil, fmt.Errorf("the Redis for messages belongs to cluster %s, and the one for metadata to %s: check "+
			"korvet.storage.local.redis and korvet.redis", messages.ClusterID, p.Cluster)
	}
	// Earlier releases set no generation, and restore the installation marker of a Redis that was emptied.
	damaged := func(i metadata.Installation) bool { return i.Incomplete() || i.Recovering || i.Generation == "" }
	p.metadataLost = damaged(found.Installation)
	p.lost = p.metadataLost || damaged(messages)
	deadline := time.Now().Add(3 * t.Metadata.Stale)
	for (found.Incomplete() || messages.Incomplete()) && len(found.Live) > 0 && time.Now().Before(deadline) {
		time.Sleep(brokerPoll)
		found, err = t.Metadata.ReadState(ctx)
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}

func (p *Plan) listLostRecords() {
	restores := false
	for i := range p.Topics {
		t := &p.Topics[i]
		var lost int64
		for _, l := range t.Logs {
			lost += l.Lost
			restores = restores || l.Action == Restore
		}
		if lost > 0 {
			p.notRestored("the records at %d or more offsets of topic %s, which no table holds", lost, t.Name)
		}
	}
	if restores {
		p.notRestored("records that were not copied to a table, and the state of producers and transactions")
	}
}

// inParallel calls do for the numbers below n, and returns the first error.
func inParallel(ctx context.Context, n int, do func(context.Context, int) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelism)
	for i := range n {
		group.Go(func() error { return do(ctx, i) })
	}
	return group.Wait()
}

// compare chooses the action for a topic and its partitions from their state in Redis.
func (t *Topic) compare(
	ctx context.Context, namespace string, messages *redisstream.Store, found *metadata.StoredState,
) error {
	if have := found.Topics[t.Name]; have != nil {
		t.Action = Keep
		if have.ID != t.ID {
			t.Action, t.Why = Refuse, "Redis has a topic of this name with id "+have.ID.String()
		} else {
			t.existing, t.Configs = have, have.Configs
			t.grow(have.Partitions)
		}
	}
	t.overTombstones = t.HasTable() && found.Topics[t.Name] == nil
	for _, other := range found.Tables {
		if t.HasTable() && other.TopicID == t.ID && other.Location != t.Table.Location {
			t.Action, t.Why = Refuse, "Redis has its table at "+other.Location
		}
	}
	for i := range t.Logs {
		keys := redisstream.NewKeys(namespace, t.Name, t.Logs[i].Partition)
		if err := t.Logs[i].compare(ctx, keys, hexID(t.ID), messages); err != nil {
			return err
		}
	}
	return nil
}

func (l *Log) compare(ctx context.Context, keys redisstream.Keys, topicID string, messages *redisstream.Store) error {
	status, err := messages.ReadStatus(ctx, keys)
	if err != nil {
		return err
	}
	end := redisstream.EndOffset(status.LastSeq)
	switch {
	case status.TopicID == topicID:
		l.Action, l.Why = Keep, l.describeDivergence(&status, end)
		l.kept = &recoveryfile.Bounds{Start: status.LogStart, End: end}
		l.Lost = 0
		if l.noRecords {
			l.Start, l.End = status.LogStart, end
			l.Why = ""
		}
		l.kept.End = max(end, l.End)
	case status.TopicID != "":
		l.Action, l.Why = Refuse, "Redis has the partition of topic id "+status.TopicID
	case status.Exists || status.LogStart > 0 || len(status.Segments) > 0 || len(status.Epochs) > 0:
		l.Action, l.Why = Refuse, "Redis has keys of the partition: "+keys.Stream
	}
	return nil
}

// describeDivergence explains what will happen to a log in Redis that ends before the table or diverges from it. It
// returns "" if the two agree.
func (l *Log) describeDivergence(status *redisstream.PartitionStatus, end int64) string {
	table := redisstream.RemoteLog{End: l.End, Epochs: l.epochs}
	fork := epoch.Fork(status.Epochs, end, l.epochs, l.End)
	switch {
	case table.Extends(status.Epochs, end):
		return fmt.Sprintf("its log in Redis ends at %d, below the table's end %d: "+
			"its next leader continues at the table's end", end, l.End)
	case fork < l.End:
		return fmt.Sprintf("its log in Redis differs from the table from offset %d on: "+
			"the storage worker will remove the table's rows from there to %d", fork, l.End)
	}
	return ""
}

// problems lists the conflicts that prevent restoring the topic.
func (t *Topic) problems() []string {
	var list []string
	if t.Action == Refuse {
		list = append(list, fmt.Sprintf("topic %s: %s", t.Name, t.Why))
	}
	for _, l := range t.Logs {
		if l.Action == Refuse {
			list = append(list, fmt.Sprintf("topic %s, partition %d: %s", t.Name, l.Partition, l.Why))
		}
	}
	return list
}

// Apply executes the plan.
func (p *Plan) Apply(ctx context.Context, namespace string, t Target) error {
	for _, phase := range p.phases(namespace, t) {
		err := inParallel(ctx, len(phase), func(ctx context.Context, i int) error {
			for _, step := range phase[i] {
				if err := step(ctx); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// sequence is a list of changes to Redis that must be made in order.
type sequence []func(context.Context) error

// phases run one after another, and the sequences of a phase concurrently. No broker starts before the last step, and
// a recovery that is interrupted anywhere can be planned and applied again.
func (p *Plan) phases(namespace string, t Target) [][]sequence {
	var begin, end sequence
	for _, redis := range []*metadata.Restorer{t.Metadata, t.MessagesRestorer} {
		if redis != nil {
			begin = append(begin, func(ctx context.Context) (err error) {
				p.Cluster, err = redis.Begin(ctx, p.Cluster)
				return err
			})
			end = append(sequence{redis.End}, end...)
		}
	}
	begin = append(begin, func(ctx context.Context) error {
		return leases.Store{Client: t.Messages.Client}.RestoreLease(ctx, leases.Key(namespace), p.fence())
	})
	if p.state != nil && p.state.AlwaysServed {
		begin = append(begin, t.Metadata.MarkAlwaysServed)
	}
	if len(p.schemaTexts) > 0 {
		begin = append(begin, func(ctx context.Context) error { return p.restoreSchemaTexts(ctx, t.backupRedis()) })
	}
	var restore, shares []sequence
	for _, h := range p.Hashes {
		if h.Action == Restore {
			restore = append(restore, sequence{func(ctx context.Context) error {
				return t.backupRedis().RestoreHash(ctx, h.Name, h.fields)
			}})
		}
	}
	for i := range p.Topics {
		restore = append(restore, p.Topics[i].steps(namespace, t))
	}
	groups := t.groups()
	for _, g := range p.Groups {
		if g.share != nil {
			shares = append(shares, sequence{func(ctx context.Context) error {
				return g.restoreShares(ctx, groups, t.shares())
			}})
			continue
		}
		restore = append(restore, sequence{func(ctx context.Context) error { return g.restore(ctx, groups) }})
	}
	return [][]sequence{{begin}, restore, shares, {end}} // share state belongs to restored partitions
}

// fence returns the highest worker lease number that any table has recorded.
func (p *Plan) fence() int64 {
	highest := int64(0)
	for i := range p.Topics {
		highest = max(highest, p.Topics[i].Fence)
	}
	return highest
}

// steps restore the partitions before their topic, so that no topic exists whose log would start at offset 0.
func (t *Topic) steps(namespace string, to Target) (list sequence) {
	for _, l := range t.Logs {
		list = append(list, func(ctx context.Context) error {
			if t.overTombstones {
				keys := redisstream.NewKeys(namespace, t.Name, l.Partition)
				if err := to.Messages.RemoveTombstone(ctx, keys, hexID(t.ID)); err != nil {
					return err
				}
			}
			return t.restoreLog(ctx, namespace, to.Messages, l)
		})
	}
	if t.HasTable() {
		list = append(list, func(ctx context.Context) error {
			_, err := to.Metadata.Table(ctx, t.Table)
			return err
		})
	}
	topic := func(ctx context.Context) error {
		if t.existing != nil && len(t.Suspended) > 0 {
			next := *t.existing
			next.Configs = t.Configs
			next.Version++
			return to.Metadata.Alter(ctx, t.existing, &next)
		}
		_, err := to.Metadata.Topic(ctx, t.definition())
		return err
	}
	return append(list, topic)
}

func (t *Topic) restoreLog(ctx context.Context, namespace string, messages *redisstream.Store, l Log) error {
	_, err := messages.Restore(ctx, redisstream.NewKeys(namespace, t.Name, l.Partition), t.restoreRequest(l))
	return err
}

func (t *Topic) restoreRequest(l Log) redisstream.RestoreRequest {
	return redisstream.RestoreRequest{
		TopicID: hexID(t.ID), Start: l.Start, End: l.End, LastMs: l.lastMs, Fence: t.Fence,
		Epoch: max(epochAt(t.UpdatedMs), l.epochs.Newest()), Epochs: l.epochs,
		NoRecords: l.noRecords, Trimmed: l.trimmed,
	}
}

// TableLogs returns, by partition, the logs that have a table's records and no others. Each has the start that the
// table has stored, for a caller that knows whether the log start has moved since. The table's first row does not show
// that, because a log can begin with offsets that have no row, and a consumer may be positioned there.
func TableLogs(ctx context.Context, table *remote.Found) (logs []redisstream.RestoreRequest, _ error) {
	t, err := topicOf(ctx, table)
	for _, l := range t.Logs {
		l.Start = min(l.storedStart, l.End)
		logs = append(logs, t.restoreRequest(l))
	}
	return logs, err
}

// definition returns the topic's entry in Redis. Its version is not below any in the store, or that would later be
// taken for a change that Redis has forgotten.
func (t *Topic) definition() *metadata.Topic {
	return &metadata.Topic{
		Name: t.Name, ID: t.ID, Partitions: t.Partitions, Configs: t.Configs, Version: max(t.version, t.decodingVersion, 1),
		CreatedMs: metadata.CreatedMs(t.ID),
	}
}

// epochAt returns the leader epoch of a takeover at a time: seconds since 2024, as the fence script counts them. An
// epoch is never below the value for the time of its takeover. The value for the table's last change is therefore at
// least the epoch that was current then, unless takeovers outnumbered seconds.
func epochAt(ms int64) int32 {
	began := time.Date(2024, time.January, 1, 0, 0, 0, 0, time.UTC).Unix()
	return int32(min(max(ms/1000-began, 0), 1<<31-2))
}

// hexID formats a topic id as partitions store it.
func hexID(id uuid.UUID) string { return strings.ReplaceAll(id.String(), "-", "") }
