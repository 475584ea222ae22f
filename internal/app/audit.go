package app

import (
	"context"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// auditQueueInterval is how often a broker looks for the audit entries of commands.
const auditQueueInterval = 5 * time.Second

func (p *process) openAudit() (err error) {
	p.audit, err = audit.Open(audit.Options{File: p.cfg.Audit.File, Main: p.log, Observer: p.metrics.Audit, Now: time.Now})
	if err != nil {
		return fmt.Errorf("%s: %w: create its directory for the user who runs korvet, or choose another file",
			config.AuditFileSetting, err)
	}
	return nil
}

// queryAudit returns the log for queries, which is nil unless they are to be logged.
func (p *process) queryAudit() *audit.Log {
	if !p.cfg.Audit.Queries {
		return nil
	}
	return p.audit
}

// drainAuditQueue logs the entries of commands that have written to Redis or the store themselves, until ctx ends.
func (p *parts) drainAuditQueue(ctx context.Context) {
	queue := audit.Queue{Redis: p.redis, Namespace: p.cfg.Namespace}
	log := limitRepeats(p.log.With(componentKey, "metadata"))
	for {
		limited, cancel := context.WithTimeout(ctx, metadataTimeout(&p.cfg))
		err := queue.Drain(limited, p.audit)
		cancel()
		if err != nil && ctx.Err() == nil {
			log.Warn("cannot log the audit entries of commands, which stay in Redis", "error", err)
		}

		if !wait.Sleep(ctx, auditQueueInterval) {
			return
		}
	}
}
