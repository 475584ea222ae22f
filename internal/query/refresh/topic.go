package refresh

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metadata/views"
)

// topicNamed returns a cached topic, or nil.
func (r *Refresher) topicNamed(name string) *metadata.Topic {
	for _, t := range r.Topics.All() {
		if t.Name == name {
			return t
		}
	}
	return nil
}

func (r *Refresher) currentTopic(ctx context.Context, name string) (*metadata.Topic, error) {
	if err := r.Topics.RefreshTopics(ctx); err != nil {
		return nil, err
	}
	return r.topicNamed(name), nil
}

func (r *Refresher) withAdmin(use func(*kadm.Client) error) error {
	client, err := r.Client()
	if err != nil {
		return err
	}
	defer client.Close()
	return use(kadm.NewClient(client))
}

// explained adds the broker's message to a Kafka error, which may be nil.
func explained(action string, err error, message string) error {
	if err == nil {
		return nil
	}
	if message != "" {
		return fmt.Errorf("%s: %s", action, message)
	}
	return fmt.Errorf("%s: %w", action, err)
}

const columnsSetting = "remote.storage.iceberg.columns"

// columnSettings returns the settings that give a topic's table the plan's columns.
func (p *plan) columnSettings() map[string]string {
	return map[string]string{columnsSetting: p.layout.Declaration(), topicconfig.ColumnPrefixName: p.layout.Prefix}
}

// ensureTopic returns the view's topic. It creates that for a new view, and again if Redis has lost it.
func (j *job) ensureTopic(ctx context.Context) (*metadata.Topic, error) {
	topic, err := j.currentTopic(ctx, j.view.Name)
	if err == nil && topic == nil {
		topic, err = j.createTopic(ctx)
	}
	if err == nil && !topic.Config.MaterializedView {
		err = invalid("an ordinary topic has the view's name: delete the topic, or rename the view")
	}
	return topic, err
}

func (j *job) createTopic(ctx context.Context) (*metadata.Topic, error) {
	if err := j.storeResult(ctx, nil); err != nil {
		return nil, err
	}

	// One partition keeps each transaction whole for every reader.
	settings := map[string]*string{
		topicconfig.MaterializedViewName: new("true"), "cleanup.policy": new("compact"), "remote.storage.enable": new("true"),
		"schema.validation": new("none"),
	}
	for name, value := range j.plan.columnSettings() {
		settings[name] = &value
	}
	err := j.withAdmin(func(admin *kadm.Client) error {
		response, err := admin.CreateTopic(ctx, 1, -1, settings, j.view.Name)
		return explained("create the view's topic", err, response.ErrMessage)
	})
	if err != nil {
		return nil, err
	}

	// A DROP that came meanwhile has found no topic to delete.
	set, err := j.Store.Current(ctx)
	if v := set[j.view.Name]; err == nil && (v == nil || !v.IsMaterialized()) {
		err = errors.Join(errDropped, j.DeleteTopic(ctx, j.view.Name))
	}
	if err != nil {
		return nil, err
	}

	topic, err := j.currentTopic(ctx, j.view.Name)
	if err == nil && topic == nil {
		err = errDropped
	}
	return topic, err
}

// isInShape reports whether the view's Result and its topic have the plan's columns.
func (j *job) isInShape(topic *metadata.Topic) bool {
	return reflect.DeepEqual(j.view.Materialization.Result, j.result()) && len(j.settingsToChange(topic)) == 0
}

func (j *job) settingsToChange(topic *metadata.Topic) (changes []kadm.AlterConfig) {
	for name, value := range j.plan.columnSettings() {
		if topic.Configs[name] != value {
			changes = append(changes, kadm.AlterConfig{Name: name, Value: &value})
		}
	}
	return changes
}

// reshape gives the topic's table the plan's columns. Its rows do not fit those until the commit, so queries must wait.
func (j *job) reshape(ctx context.Context, topic *metadata.Topic) error {
	changes := j.settingsToChange(topic)
	if len(changes) == 0 {
		return nil
	}

	incomplete := views.Result{}
	if was := j.view.Materialization.Result; was != nil {
		incomplete = *was
		incomplete.IsComplete = false
	}
	if err := j.storeResult(ctx, &incomplete); err != nil {
		return err
	}

	return j.withAdmin(func(admin *kadm.Client) error {
		responses, err := admin.AlterTopicConfigs(ctx, changes, topic.Name)
		if err != nil || len(responses) == 0 {
			return explained("change the view's columns", err, "")
		}
		return explained("change the view's columns", responses[0].Err, responses[0].ErrMessage)
	})
}

// DeleteTopic implements viewcatalog.Refresher.
func (r *Refresher) DeleteTopic(ctx context.Context, name string) error {
	topic, err := r.currentTopic(ctx, name)
	if err != nil || topic == nil || !topic.Config.MaterializedView {
		return err
	}

	return r.withAdmin(func(admin *kadm.Client) error {
		response, err := admin.DeleteTopic(ctx, name)
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			return nil
		}
		return explained("delete the view's topic", err, response.ErrMessage)
	})
}
