package doctor

import (
	"context"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/health/layoutadvice"
)

// layouts reports the topics that would do better in the batch layout.
func (d diagnosis) layouts(ctx context.Context, client rueidis.Client) (findings []Finding) {
	topics, err := d.visibleTopics(ctx, client)
	if err != nil {
		return nil
	}
	advice, _ := layoutadvice.Store{Redis: client, Namespace: d.Namespace}.Current(ctx, topics, time.Now())
	for _, a := range advice {
		findings = append(findings, Check{Area: "layout", Subject: a.Topic}.Warn(a.Reason(), a.Fix()))
	}
	return findings
}
