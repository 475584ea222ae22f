package app

import (
	"net/http"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
)

// How long a scrape and an unsafe producer are remembered.
const (
	scrapeMemory   = 10 * time.Minute
	producerMemory = time.Hour
)

// notingScrapes serves the metrics, and remembers when it last did.
func (p *process) notingScrapes(metrics http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.lastScrape.Store(new(time.Now()))
		metrics.ServeHTTP(w, r)
	})
}

// safeguards returns nil in a standalone worker.
func (p *parts) safeguards() *metadata.Safeguards {
	if p.kafka == nil {
		return nil
	}

	s := &metadata.Safeguards{Off: p.cfg.OpenSettings(), SuperUsers: p.cfg.ACL.SuperUserNames()}
	if at := p.lastScrape.Load(); at != nil {
		s.Scraped = time.Since(*at) < scrapeMemory
	}
	if last := p.kafka.handler.LastUnsafeProduce(); time.Since(last.At) < producerMemory {
		s.UnsafeTopic = last.Topic
	}
	return s
}
