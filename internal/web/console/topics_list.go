package console

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// listedTablesTimeout limits the time for which a failing store delays the list of topics.
const listedTablesTimeout = time.Second

type topicList struct {
	Topics  []topicSummary `json:"topics"`
	Hidden  int            `json:"hidden_internal,omitempty" doc:"The topics that internal=false left out."`
	Paging  paging         `json:"paging"`
	Warning string         `json:"warning,omitempty"`
}

func topicListParams(list []param) []param {
	return append(sortable(list, "name, partitions, offsets, redis, size, in, out or retention"),
		param{"internal", "boolean", "Whether to list Kafka's internal topics: true by default."})
}

// listTopics filters the broker's cache. A Metadata request would look up the leader epoch of every partition.
func listTopics(q *request) (*topicList, error) {
	withInternal, err := strconv.ParseBool(cmp.Or(q.query.Get("internal"), strconv.FormatBool(isAPI(q.http))))
	if err != nil {
		return nil, invalid("internal must be true or false")
	}
	var own, internal []*metadata.Topic
	for _, t := range q.Metadata.Topics.All() {
		switch {
		case !q.matches(t.Name) || !q.access.AllowsTopic(t.Name):
		case t.Internal():
			internal = append(internal, t)
		default:
			own = append(own, t)
		}
	}
	list := &topicList{Topics: []topicSummary{}}
	if !withInternal {
		list.Hidden = len(internal)
		internal = nil
	}
	all := append(own, internal...)
	by := q.topicColumns()
	sortErr := addSurveyed(q, all, by, topicSurvey(), topicName, "offsets", "redis", "size")
	sortErr = cmp.Or(sortErr, addSurveyed(q, all, by, trafficSurvey(), topicName, "in", "out"))
	var page []*metadata.Topic
	page, list.Paging, err = sortedPage(q, all, by)
	if err != nil {
		return nil, err
	}
	list.Warning = q.warning(cmp.Or(sortErr, q.addTopics(list, page)))
	return list, nil
}

func topicName(t *metadata.Topic) string { return t.Name }

func (q *request) topicColumns() columns[*metadata.Topic] {
	return columns[*metadata.Topic]{
		"name":       func(t *metadata.Topic) sortKey { return byText(t.Name) },
		"partitions": func(t *metadata.Topic) sortKey { return byNumber(t.Partitions) },
		"retention": func(t *metadata.Topic) sortKey {
			ms := t.Config.Retention().Ms
			switch {
			case !q.access.Allows(acl.DescribeConfigs, acl.Topic, t.Name):
				return byNumber(-1)
			case ms < 0:
				return byNumber(math.Inf(1))
			}
			return byNumber(ms)
		},
	}
}

// addTopics measures a page of topics. The sizes of those beyond maxListedPartitions come from a survey.
func (q *request) addTopics(list *topicList, page []*metadata.Topic) error {
	awaitTraffic := q.startTraffic(page...)
	measured := measurable(page)
	tables := q.tables(measured, listedTablesTimeout)
	usage, err := q.usage(measured, tables)
	var surveyed figures
	if len(measured) < len(page) {
		surveyed, _ = q.figures(topicSurvey(), 0) // until it has a result, these topics have no size
	}
	traffic, trafficErr := awaitTraffic()
	for _, t := range page {
		s := q.summarize(t, usage[t.Name])
		s.Throughput = traffic.of(t.Name)
		s.Bytes = sizeOf(s.Totals, tables[t.Name])
		if s.Totals != nil && s.Bytes == nil {
			err = cmp.Or(err, fmt.Errorf("the table of topic %s cannot be read", t.Name))
		} else if bytes, ok := surveyed["size"][t.Name]; ok && s.Totals == nil {
			s.Bytes = &bytes
		}
		list.Topics = append(list.Topics, s)
	}
	return cmp.Or(err, trafficErr)
}

// sizeOf adds up the tiers. table is nil if the topic has none. The result is nil if a part is unknown.
func sizeOf(totals *topicTotals, table *inspect.Table) *int64 {
	switch {
	case totals == nil, table != nil && table.Problem != "":
		return nil
	case table == nil:
		return new(totals.RedisBytes + totals.L0Bytes)
	}
	return new(totals.RedisBytes + totals.L0Bytes + table.Bytes)
}

// topicSurvey and tableSurvey read storage, so their results are the same for every caller.
func topicSurvey() survey {
	return survey{"topics", func(q *request) (figures, error) {
		f := figures{}
		return f, q.measureEach(q.Metadata.Topics.All(), func(name string, t *topicTotals, table *inspect.Table) {
			f.set("offsets", name, t.Offsets)
			f.set("redis", name, t.RedisBytes)
			if size := sizeOf(t, table); size != nil {
				f.set("size", name, *size)
			}
		})
	}}
}

func tableSurvey() survey {
	return survey{"tables", func(q *request) (figures, error) {
		f := figures{}
		tiered := slices.DeleteFunc(slices.Clone(q.Metadata.Topics.All()), func(t *metadata.Topic) bool {
			_, ok := q.Metadata.Tables.TableOf(t.ID)
			return !ok
		})
		return f, q.measureEach(tiered, func(name string, t *topicTotals, table *inspect.Table) {
			f.set("lag", name, t.LagMs)
			if table != nil && table.LiveRows != nil {
				f.set("rows", name, table.LiveRows.Rows)
				f.set("files", name, int64(table.Files))
				f.set("updated", name, table.UpdatedMs)
			}
		})
	}}
}

// measureEach visits the topics whose partitions can all be read, a few at a time.
func (q *request) measureEach(topics []*metadata.Topic, visit func(string, *topicTotals, *inspect.Table)) error {
	const partitionsPerStep = 150 // a page waits for Redis behind one step
	for len(topics) > 0 {
		n := 0
		for partitions := int32(0); n < len(topics) && partitions < partitionsPerStep; n++ {
			partitions += topics[n].Partitions
		}
		tables := q.tables(topics[:n], detailTimeout)
		usage, err := q.Storage.Usage(q.ctx, topics[:n], tables, 0, math.MaxInt32)
		if err != nil {
			return fmt.Errorf("measure the topics: %w", err)
		}
		for _, t := range topics[:n] {
			if totals := totalsOf(t, usage[t.Name]); totals != nil {
				visit(t.Name, totals, tables[t.Name])
			}
		}
		topics = topics[n:]
	}
	return nil
}
