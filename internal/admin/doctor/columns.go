package doctor

import (
	"context"
	"fmt"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/admin/inspect"
	"github.com/korvet-io/korvet/internal/backend"
)

// maxColumnFindings bounds the findings about records without columns: a wrong default can affect every topic.
const maxColumnFindings = 10

// columns reports the records that got no typed columns.
func (d diagnosis) columns(ctx context.Context, s *direct.Storage) (findings []Finding) {
	topics, _ := backend.ResolvedTopics(ctx, d.Config, s.Redis)
	typed := map[string]uuid.UUID{}
	for _, t := range topics {
		if t.Config.RemoteStorage && t.Config.RemoteTypedColumns {
			typed[t.Name] = t.ID
		}
	}
	if len(typed) == 0 {
		return nil
	}
	check := Check{Area: "columns"}
	source := inspect.Source{Settings: s.Settings, Store: s.Store}
	list, err := source.Tables(ctx, func(_, topic string) bool { return typed[topic] != uuid.Nil })
	if err != nil {
		return []Finding{check.Warn("cannot check whether records got columns: "+err.Error(), storeFirst)}
	}
	for _, t := range list {
		if t.TopicID == typed[t.Topic] {
			findings = append(findings, unfilledFindings(t)...)
		}
	}
	if len(findings) == 0 {
		return []Finding{check.Pass("no table reports records without columns")}
	}
	if hidden := len(findings) - maxColumnFindings; hidden > 0 {
		more := check.Warn(fmt.Sprintf("%d more findings are not shown", hidden), "run 'korvet tables describe TOPIC'")
		findings = append(findings[:maxColumnFindings], more)
	}
	return findings
}

func unfilledFindings(t *inspect.Table) (findings []Finding) {
	check := Check{Area: "columns", Subject: t.Topic}
	if t.Problem != "" {
		return []Finding{check.Warn("cannot check whether records got columns: "+t.Problem, storeFirst)}
	}
	for _, u := range t.Unfilled() {
		findings = append(findings, check.Warn(u.Message, u.Fix))
	}
	return findings
}
