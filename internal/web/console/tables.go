package console

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/health/freshness"
	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/kafka/historywire"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

type tableSummary struct {
	Name        string       `json:"table"`
	Topic       string       `json:"topic"`
	Rows        int64        `json:"rows" doc:"In the copied table."`
	Bytes       int64        `json:"bytes" doc:"Of the current snapshot's data files."`
	Files       int          `json:"files"`
	UpdatedMs   int64        `json:"updated" doc:"Unix milliseconds; 0 before the table exists."`
	TargetLagMs int64        `json:"target_lag_ms"`
	Totals      *topicTotals `json:"topic_totals,omitempty"`
	Problem     string       `json:"problem,omitempty"`

	LiveRows    *inspect.RowCount `json:"live_rows,omitempty" doc:"What a query of the live table counts; absent if it is unknown."`
	StoredBytes *int64            `json:"stored_bytes,omitempty" doc:"Of all the table's files in the store; absent if it is unknown."`

	Compaction *inspect.Compaction `json:"compaction,omitempty"`
	Stale      *freshness.Reason   `json:"stale,omitempty" doc:"Absent while the table is within its target lag."`

	History *historywire.History `json:"table_history,omitempty" doc:"The rows that have left the log, if it keeps them."`
}

func (q *request) summarizeTable(t *inspect.Table, topic *metadata.Topic, usage []inspect.Usage) tableSummary {
	s := tableSummary{t.Name, t.Topic, t.Rows, t.Bytes, t.Files, t.UpdatedMs, topic.Config.RemoteTargetLagMs,
		totalsOf(topic, usage), "", t.LiveRows, t.StoredBytes, t.Compaction, nil, historyOf(topic, t)}
	if t.Problem != "" {
		s.Problem = q.warning(errors.New(t.Problem))
	}
	return s
}

// historyOf returns the history of a topic's table, or nil if it keeps none. t may be nil.
func historyOf(topic *metadata.Topic, t *inspect.Table) *historywire.History {
	if t == nil || !topic.Config.KeepsHistory {
		return nil
	}
	return new(t.HistoryBefore(math.MaxInt64))
}

// tables reads the tables of those topics that have one, by topic name.
func (q *request) tables(topics []*metadata.Topic, timeout time.Duration) map[string]*inspect.Table {
	ctx, cancel := context.WithTimeout(q.ctx, timeout)
	defer cancel()
	all := map[string]*inspect.Table{}
	var running errgroup.Group
	running.SetLimit(defaultPageSize)
	for _, topic := range topics {
		if entry, ok := q.Metadata.Tables.TableOf(topic.ID); ok && q.Storage.Tier != nil {
			table := new(inspect.Table)
			all[topic.Name] = table
			running.Go(func() error {
				*table = *q.Storage.Table(ctx, entry, topic)
				return nil
			})
		}
	}
	_ = running.Wait() // each table reports its own problem
	return all
}

// staleReasons explains the tables of as many topics as maxListedPartitions allows, or of one topic of any size.
func (q *request) staleReasons(topics []*metadata.Topic) (map[uuid.UUID]*freshness.Reason, error) {
	if len(topics) > 1 {
		topics = measurable(topics)
	}
	ctx, cancel := context.WithTimeout(q.ctx, detailTimeout)
	defer cancel()
	return q.Freshness.Explain(ctx, topics, q.access)
}

type tableList struct {
	Tables  []tableSummary `json:"tables"`
	Paging  paging         `json:"paging"`
	Warning string         `json:"warning,omitempty"`
}

// listsTableOf requires READ on a table's topic, as the REST catalog does.
func (q *request) listsTableOf(t *metadata.Topic) bool {
	_, ok := q.Metadata.Tables.TableOf(t.ID)
	return ok && q.access.Allows(acl.Read, acl.Topic, t.Name)
}

func listTables(q *request) (*tableList, error) {
	all := slices.DeleteFunc(slices.Clone(q.Metadata.Topics.All()), func(t *metadata.Topic) bool {
		table, _ := q.Metadata.Tables.TableOf(t.ID)
		matches := q.matches(t.Name) || q.matches(table.Name)
		return !matches || !q.listsTableOf(t)
	})
	by := columns[*metadata.Topic]{
		"topic": func(t *metadata.Topic) sortKey { return byText(t.Name) },
		"name": func(t *metadata.Topic) sortKey {
			table, _ := q.Metadata.Tables.TableOf(t.ID)
			return byText(table.Name)
		},
	}
	sortErr := addSurveyed(q, all, by, tableSurvey(), topicName, "lag", "rows", "files", "updated")
	sizeErr := addSurveyed(q, all, by, spaceSurvey(), topicName, "size")
	page, paging, err := sortedPage(q, all, by)
	if err != nil {
		return nil, err
	}
	tables := q.tables(page, detailTimeout)
	usage, err := q.usage(page, tables)
	q.addStoredBytes(tables, spaceWait)
	reasons, reasonsErr := q.staleReasons(page)
	list := &tableList{[]tableSummary{}, paging, q.warning(cmp.Or(sortErr, sizeErr, err, reasonsErr))}
	for _, topic := range page {
		if t := tables[topic.Name]; t != nil {
			s := q.summarizeTable(t, topic, usage[topic.Name])
			s.Stale = reasons[topic.ID]
			list.Tables = append(list.Tables, s)
		}
	}
	return list, nil
}

type tableDetail struct {
	Topic     topicSummary     `json:"topic"`
	Table     tableSummary     `json:"table"`
	Location  string           `json:"location"`
	Columns   []inspect.Column `json:"columns"`
	Snapshots []snapshot       `json:"snapshots" doc:"Newest first."`
	Paging    paging           `json:"paging"`
	Snippets  []snippet        `json:"snippets,omitempty" doc:"Absent if the REST catalog is off."`
	Warning   string           `json:"warning,omitempty"`

	Unfilled []inspect.Unfilled `json:"unfilled,omitempty" doc:"The records that got no typed columns, by reason."`
	Notices  []notices.Notice   `json:"notices,omitempty" doc:"The values that did not fit their columns, by reason."`
	Hints    []inspect.Hint     `json:"hints,omitempty" doc:"Columns that the obvious query would miss or misread."`

	Clustering *inspect.Clustering `json:"clustering,omitempty" doc:"Absent unless the table is or should be clustered."`

	Version string `json:"-"` // see rowsVersion
	Kind    string `json:"-"` // as in topicChange.Table

	copied *inspect.Table
}

// AwaitsFirstCopy reports whether the table is empty only because its target lag has not yet passed.
func (d *tableDetail) AwaitsFirstCopy() bool {
	t := d.Table
	onSchedule := t.Problem == "" && t.Stale == nil && t.TargetLagMs > 0
	hasBacklog := t.Totals != nil && t.Totals.Lag > 0
	return onSchedule && hasBacklog && t.Files == 0
}

// offer is what the page shows of some choices.
type offer struct {
	Topic     string
	List      []notices.Choice
	MayChoose bool
}

// Offer returns the data of the template choices.
func (d *tableDetail) Offer(list []notices.Choice, mayChoose bool) offer {
	return offer{d.Topic.Name, list, mayChoose}
}

type snapshot struct {
	ID        string `json:"id"` // too large for JavaScript's numbers
	AtMs      int64  `json:"at"`
	Operation string `json:"operation"`
	Current   bool   `json:"current"`
	Own       bool   `json:"own" doc:"Written by korvet rather than an engine."`
	Added     int64  `json:"added_rows"`
	Deleted   int64  `json:"deleted_rows"`
}

// tablePage has a new table's records copied at once, so that its sizes and hints need not wait for the target lag.
func tablePage(q *request) (*tableDetail, error) {
	d, err := getTable(q)
	if err != nil {
		return nil, err
	}
	topic, err := q.topic(acl.Read)
	if err != nil {
		return nil, err
	}

	if d.AwaitsFirstCopy() {
		_ = q.RequestCopy(q.ctx, topic) // The page's next refresh repeats it, and the target lag holds in any case.
	}
	q.addFromLiveTable(topic, d)
	return d, nil
}

func getTable(q *request) (*tableDetail, error) {
	topic, err := q.topic(acl.Read)
	if err != nil {
		return nil, err
	}
	reasons, reasonsErr := q.staleReasons([]*metadata.Topic{topic})
	timeout := requestTimeout - 2*detailTimeout
	if r := reasons[topic.ID]; r != nil && r.Cause == freshness.Failing { // the reason must not wait for the store
		timeout = detailTimeout
	}
	tables := q.tables([]*metadata.Topic{topic}, timeout)
	t := tables[topic.Name]
	if t == nil {
		return nil, errNoTable(topic)
	}
	usage, err := q.usage([]*metadata.Topic{topic}, tables)
	q.addStoredBytes(tables, spaceWait)
	d := &tableDetail{
		Topic: q.summarize(topic, nil), Table: q.summarizeTable(t, topic, usage[topic.Name]), Location: t.Location,
		Columns: append([]inspect.Column{}, t.Columns()...), Unfilled: t.Unfilled(topic), Hints: t.Hints(),
		Snippets: q.snippets(t.Name, t.Location), Warning: q.warning(cmp.Or(err, reasonsErr)),
	}
	d.copied = t
	d.Table.Stale = reasons[topic.ID]
	d.Notices = t.Notices(topic)
	d.Clustering = t.Clustering()
	d.Version = rowsVersion(t, usage[topic.Name])
	d.Kind = topics.TableKind(&topic.Config)
	for _, s := range slices.Backward(t.History()) {
		added, _ := strconv.ParseInt(s.Summary["added-records"], 10, 64) // absent if 0
		deleted, _ := strconv.ParseInt(s.Summary["deleted-records"], 10, 64)
		d.Snapshots = append(d.Snapshots,
			snapshot{strconv.FormatInt(s.ID, 10), s.AtMs, s.Operation, s.Current, s.Own, added, deleted})
	}
	d.Snapshots, d.Paging, err = paginate(q, d.Snapshots)
	return d, err
}
