package api

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/security"
)

// SQL views share their names with topics, and only the refresher changes the topic of a materialized one. This file has
// the rules for all other callers.

// Views gives access to the definitions of SQL views. It is safe for concurrent use.
type Views interface {
	// Current includes every change that was made before the call. Errors: metadata.ErrUnavailable, metadata.ErrInvalidHash.
	Current(ctx context.Context) (views.Set, error)
}

func (c *call) isRefresher() bool { return c.req.Conn.Caller.IsRefresher }

// checkWriter refuses to change the records or partitions of a materialized view, except for its refresher.
func (c *call) checkWriter(t *metadata.Topic) error {
	if !topicconfig.MaterializedView(t.Configs) || c.isRefresher() {
		return nil
	}
	return refuse(kerr.PolicyViolation,
		"topic %s is a materialized view, which only the broker writes: write to the topics that its query reads", t.Name)
}

// checkTransactionalID keeps other producers from fencing the refresher, or ending its transactions.
func (c *call) checkTransactionalID(id string) error {
	if !strings.HasPrefix(id, security.RefresherIDPrefix) || c.isRefresher() {
		return nil
	}
	return refuse(kerr.PolicyViolation,
		"transactional ids that begin with %s are reserved for materialized views: choose another", security.RefresherIDPrefix)
}

// checkNoView refuses a new topic that claims to be a materialized view, or has the name of any view.
func (e *topicEditor) checkNoView(ctx context.Context, plan *topicPlan) error {
	if topicconfig.MaterializedView(plan.configs) {
		return refuse(kerr.PolicyViolation, "only the broker sets %s: leave it out, or run CREATE MATERIALIZED VIEW",
			topicconfig.MaterializedViewName)
	}

	all, err := e.views.Current(ctx)
	if name := metadata.TableName(plan.name); err == nil && all[name] != nil {
		// Clients take TOPIC_ALREADY_EXISTS for a success.
		return refuse(kerr.InvalidTopicException,
			"Topic '%s' collides with the SQL view %s: choose another name, or drop the view", plan.name, name)
	}
	return err
}

// checkNewTable refuses the settings after if they give a topic a table whose name a view has.
func (e *topicEditor) checkNewTable(ctx context.Context, t *metadata.Topic, after map[string]string) error {
	if topicconfig.Tiered(t.Configs) || !topicconfig.Tiered(after) || topicconfig.MaterializedView(after) {
		return nil
	}

	all, err := e.views.Current(ctx)
	if name := metadata.TableName(t.Name); err == nil && all[name] != nil {
		return refuse(kerr.PolicyViolation, "the table of topic %s needs the name of the SQL view %s: drop the view first",
			t.Name, name)
	}
	return err
}

// checkDeletion refuses to delete the topic of a materialized view. One that has outlived its view may be deleted.
func (e *topicEditor) checkDeletion(c *call, t *metadata.Topic) error {
	if !topicconfig.MaterializedView(t.Configs) || c.isRefresher() {
		return nil
	}

	all, err := e.views.Current(c.ctx)
	if v := all[t.Name]; err == nil && v != nil && v.IsMaterialized() {
		return refuse(kerr.PolicyViolation, "topic %s is a materialized view: run DROP MATERIALIZED VIEW %[1]s", t.Name)
	}
	return err
}

// keepViewSettings refuses a change of the settings that a materialized view owns, and adds those that wanted omits.
func (e *topicEditor) keepViewSettings(c *call, t *metadata.Topic, change *configChange, wanted map[string]string) error {
	if !topicconfig.MaterializedView(t.Configs) || c.isRefresher() {
		return nil
	}

	for _, s := range change.settings {
		if s.op != kmsg.IncrementalAlterConfigOpDelete {
			continue
		}
		if err := e.schema.CheckViewRemoval(t.Name, t.Configs, s.name); err != nil {
			return refuse(kerr.PolicyViolation, "%v", err)
		}
	}

	if err := e.schema.KeepViewSettings(t.Name, t.Configs, wanted); err != nil {
		return refuse(kerr.PolicyViolation, "%v", err)
	}
	return nil
}
