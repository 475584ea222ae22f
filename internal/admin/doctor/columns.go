package doctor

import (
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// maxColumnFindings bounds the findings about records without columns: a wrong default can affect every topic.
const maxColumnFindings = 10

// columns reports the records that got no typed columns, the columns that lack values or do not fit the format, and the
// tables that may have outdated rows.
func (d diagnosis) columns(ctx context.Context, s *direct.Storage) (findings []Finding) {
	topics, _ := d.visibleTopics(ctx, s.Redis)
	tiered := map[string]*metadata.Topic{}
	typed := false
	for _, t := range topics {
		if t.Config.RemoteStorage && d.access.Allows(acl.Read, acl.Topic, t.Name) { // as for korvet tables describe
			tiered[t.Name] = t
			typed = typed || t.Config.RemoteTypedColumns
		}
	}
	if len(tiered) == 0 {
		return nil
	}
	check := Check{Area: "columns"}
	source := inspect.Source{Settings: s.Settings, Store: s.Store}
	list, err := source.Tables(ctx, func(_, topic string) bool { return tiered[topic] != nil })
	if err != nil && typed {
		return []Finding{check.Warn("cannot check whether records got columns: "+d.detail(err.Error()), storeFirst)}
	}
	for _, t := range list {
		topic := tiered[t.Topic]
		if topic == nil || t.TopicID != topic.ID {
			continue
		}
		gaps := t.ColumnGaps(typedcolumns.Format(topic.Config.ColumnFormat()))
		findings = append(findings, gapFindings(topic, gaps)...)
		findings = append(findings, declarationFindings(topic, t)...)
		findings = append(findings, wrongResultFindings(topic, t)...)
		if topic.Config.RemoteTypedColumns {
			findings = append(findings, unfilledFindings(topic, t)...)
		}
	}
	if len(findings) == 0 && typed {
		return []Finding{check.Pass("no table reports records without columns")}
	}
	if hidden := len(findings) - maxColumnFindings; hidden > 0 {
		more := check.Warn(fmt.Sprintf("%d more findings are not shown", hidden), "run 'korvet tables describe TOPIC'")
		findings = append(findings[:maxColumnFindings], more)
	}
	return findings
}

func unfilledFindings(topic *metadata.Topic, t *inspect.Table) (findings []Finding) {
	check := Check{Area: "columns", Subject: t.Topic}
	if t.Problem != "" {
		return []Finding{check.Warn("cannot check whether records got columns: "+t.Problem, storeFirst)}
	}
	for _, u := range t.Unfilled(topic) {
		if isAccepted := len(u.Choices) == 0; !isAccepted {
			findings = append(findings, check.Warn(u.Message, u.Cure()))
		}
	}
	return findings
}

// wrongResultFindings reports why queries of a table can give other results than its owner expects.
func wrongResultFindings(topic *metadata.Topic, t *inspect.Table) (findings []Finding) {
	check := Check{Area: "columns", Subject: topic.Name}
	for _, n := range t.Notices(topic) {
		if n.Warning {
			findings = append(findings, check.Warn(n.Summary(), n.Cure()))
		}
	}

	c := &topic.Config
	holdsEvents := c.ColumnFormat().Debezium || c.ColumnFormat().Flattened
	expires := c.Delete && (c.RetentionMs >= 0 || c.RetentionBytes >= 0)
	if holdsEvents && c.Compact && expires {
		findings = append(findings, check.Warn(
			"retention removes the rows that have not changed lately, although the database still has them",
			"set cleanup.policy=compact, and let Debezium take a new snapshot"))
	}

	if prefix, chosen := c.ColumnPrefix(); chosen && t.State == inspect.StateLive && prefix != t.Names().Prefix {
		findings = append(findings, check.Warn(
			fmt.Sprintf("the topic's column prefix is %q, but the table's is %q", prefix, t.Names().Prefix),
			"wait for the storage worker's next tick; if Redis has lost a change of the setting, set it again"))
	}
	return findings
}

func gapFindings(topic *metadata.Topic, gaps inspect.ColumnGaps) (findings []Finding) {
	check := Check{Area: "columns", Subject: topic.Name}
	if len(gaps.Incomplete) > 0 {
		findings = append(findings, check.Warn("these columns lack the values of some rows: "+firstNames(gaps.Incomplete),
			"wait for the backfill, which 'korvet tables describe' shows"))
	}

	_, chosen := topic.Configs["remote.storage.iceberg.value.format"]
	formatRemoved := topic.Config.ColumnFormat().RawValues && !chosen
	leftover := firstNames(gaps.Leftover)
	switch {
	case gaps.Abandoned:
		findings = append(findings, check.Warn(
			"these columns are from an earlier format, and the newest records do not fill them: "+leftover,
			"query the columns of the current format, which 'korvet tables describe' lists, or correct the format"))
	case formatRemoved && leftover != "":
		findings = append(findings, check.Warn(
			"the table's format was removed, so new fields get no columns; these are still filled: "+leftover,
			"run 'korvet topics alter "+topic.Name+" --table json' (or debezium or raw), "+
				"and add its settings to any tool that manages the topic"))
	}
	return findings
}

func declarationFindings(topic *metadata.Topic, t *inspect.Table) []Finding {
	idle := t.IdleDeclarations(topic.Config.DeclaredColumns())
	if len(idle) == 0 {
		return nil
	}

	fix := "compare them with the types that 'korvet tables describe " + topic.Name + "' shows: a path needs a field that " +
		"has had a value, inside structs, lists and maps, and only one declaration applies to each field"
	if !topic.Config.ColumnFormat().NestedTypes {
		fix = "run 'korvet upgrade', because a path through a list or a map needs storage format 9"
	}
	check := Check{Area: "columns", Subject: topic.Name}
	return []Finding{check.Warn("these declared paths give no value their type: "+firstNames(idle), fix)}
}
