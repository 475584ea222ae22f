package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/kafka/api"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// declarePatience is how long a start retries for its declared topics, and how long a batch of tables may take.
	declarePatience = 15 * time.Second
	declareBatch    = 32

	// The pauses between attempts, before and after the broker is ready.
	declareStartPause = 200 * time.Millisecond
	declareLaterPause = 2 * time.Second
)

var errNotCompared = errors.New("the object store has not been checked yet for what Redis has forgotten")

// declareTopics creates the declared topics that are missing, with their tables. It fails if one is refused. An outage
// must not keep the broker from serving its other topics, so the work then continues in the background.
func (p *parts) declareTopics(ctx context.Context) error {
	if p.kafka == nil || len(p.cfg.Declared.Topics) == 0 {
		return nil
	}

	d := &declarer{parts: p, pending: slices.Clone(p.cfg.Declared.Topics)}
	err := d.attemptAtStart(ctx)
	if err == nil || ctx.Err() != nil || errors.Is(err, api.ErrTopicRefused) {
		return err
	}

	p.log.Warn("starting without some declared topics or their tables, which are created as soon as possible", "error", err)
	p.declaring.Store(true)
	p.running.Go(func() { d.finishLater(ctx) })
	return nil
}

// declarer handles each declaration once, so that a retry does not bring back a topic that was deleted meanwhile.
type declarer struct {
	parts   *parts
	pending []config.DeclaredTopic
	tiered  []*metadata.Topic // whose tables may be missing
}

func (d *declarer) attemptAtStart(ctx context.Context) error {
	deadline := time.Now().Add(declarePatience)
	for {
		err := d.attempt(ctx)
		final := err == nil || errors.Is(err, api.ErrTopicRefused)
		storeIsDown := d.parts.mayBeRewound() && (d.parts.objectStore.down != nil || d.parts.rewind.Failure() != nil)
		lasting := storeIsDown || errors.Is(err, metadata.ErrFull)
		if final || lasting || time.Now().After(deadline) {
			return err
		}
		if !wait.Sleep(ctx, declareStartPause) {
			return ctx.Err()
		}
	}
}

func (d *declarer) finishLater(ctx context.Context) {
	for wait.Sleep(ctx, declareLaterPause) {
		err := d.attempt(ctx)
		if err == nil {
			d.parts.declaring.Store(false)
			return
		}
		if errors.Is(err, api.ErrTopicRefused) {
			d.parts.log.Error("a declared topic is refused: correct it before the next start", "error", err)
		}
	}
}

// attempt returns the refusals if there are any, and otherwise the first failure.
func (d *declarer) attempt(ctx context.Context) error {
	var refusals, failure error
	var left []config.DeclaredTopic
	for _, declared := range d.pending {
		err := d.ensure(ctx, &declared)
		if err == nil {
			continue
		}

		err = fmt.Errorf("%s: topic %s: %w", config.DeclaredSetting, declared.Name, err)
		if errors.Is(err, api.ErrTopicRefused) {
			refusals = errors.Join(refusals, err)
			continue
		}
		failure = cmp.Or(failure, err)
		left = append(left, declared)
	}
	d.pending = left

	return cmp.Or(refusals, failure, d.createTables(ctx))
}

// mayBeRewound reports whether Redis may lack topics, tables or users that are about to be restored from the store.
func (p *parts) mayBeRewound() bool { return p.rewind != nil && !p.rewind.Compared() }

func (d *declarer) ensure(ctx context.Context, declared *config.DeclaredTopic) error {
	p := d.parts

	// A new topic would get a higher id than a forgotten one, which would then count as deleted.
	if d.parts.mayBeRewound() && topicNamed(p.store, declared.Name) == nil {
		return errNotCompared
	}
	t, created, err := p.kafka.handler.EnsureTopic(ctx, declared.Name, cmp.Or(declared.Partitions, -1), declared.Configs)
	if err != nil {
		return err
	}

	// Another broker may just have created the topic, and not its table yet.
	if t.Config.RemoteStorage && !p.store.Tables.TableMayHave(t.ID, 0) {
		d.tiered = append(d.tiered, t)
	}
	if created {
		p.log.Info("created a declared topic", "topic", t.Name, "partitions", t.Partitions)
		creation := audit.ByBroker(config.DeclaredSetting).Changed("create", "topic", t.Name)
		p.audit.Record(creation.With("partitions", fmt.Sprint(t.Partitions)).WithAll(declared.Configs))
	}
	d.report(declared, t)
	return nil
}

// report warns of what a declaration asks for in vain.
func (d *declarer) report(declared *config.DeclaredTopic, t *metadata.Topic) {
	p := d.parts
	differences := declared.Differences(p.store.Schema(), t.Partitions, t.Configs)
	if len(differences) > 0 {
		p.log.Warn("topic "+t.Name+" differs from its declaration, and stays as it is: "+
			"change the declaration, or run korvet topics alter", "differences", strings.Join(differences, ", "))
		return
	}

	for _, other := range d.tiered {
		if t.Config.RemoteStorage && other.Name != t.Name && metadata.TableName(other.Name) == metadata.TableName(t.Name) {
			p.log.Warn("two declared topics have the same table name, so either table gets a number: rename one topic",
				"topics", other.Name+", "+t.Name, "table", metadata.TableName(t.Name))
		}
	}

}

func (d *declarer) createTables(ctx context.Context) error {
	// The storage worker creates the table of a topic that has changed since, if it still needs one.
	d.tiered = slices.DeleteFunc(d.tiered, func(t *metadata.Topic) bool {
		now := topicNamed(d.parts.store, t.Name)
		return now == nil || now.ID != t.ID || now.Version != t.Version
	})

	for len(d.tiered) > 0 && d.parts.provisioner != nil {
		if d.parts.mayBeRewound() {
			return errNotCompared
		}

		batch := d.tiered[:min(len(d.tiered), declareBatch)]
		limited, cancel := context.WithTimeout(ctx, declarePatience)
		err := d.parts.provisioner.Create(limited, batch)
		cancel()
		if err != nil {
			return fmt.Errorf("create the tables of declared topics: %w", err)
		}
		d.tiered = d.tiered[len(batch):]
	}
	return nil
}
