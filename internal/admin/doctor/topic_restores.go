package doctor

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/admin/direct"
)

// topicRestores reports the restores of single topics that have not ended. Other checks report a failure of Redis.
func (d diagnosis) topicRestores(ctx context.Context, s *direct.Storage) (findings []Finding) {
	restores, _ := s.Metadata("").TopicRestores(ctx)
	for _, t := range restores {
		if d.hides(t.Topic) {
			continue
		}

		problem := "its restore on " + t.Host + " began at " + t.Began.Format(time.RFC3339) +
			" and has not ended, so its data may take room in Redis and the store"
		fix := "unless 'korvet backup restore' is still running, repeat it, which also deletes that data"
		findings = append(findings, Check{Area: "topic-restore", Subject: t.Topic}.Warn(problem, fix))
	}
	return findings
}
