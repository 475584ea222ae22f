package console

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/config/units"
)

type topicChange struct {
	Partitions int32              `json:"partitions,omitempty"`
	Configs    map[string]*string `json:"configs,omitempty"`
	Append     map[string]string  `json:"append_configs,omitempty" doc:"Adds entries to the lists of settings. Only for an existing topic."`
	Table      string             `json:"table,omitempty" doc:"Adds the settings of a table: auto, json, schema, debezium, debezium-flat or raw."`
}

// settings parses the configs, and adds those that the table needs.
func (c topicChange) settings() (configs map[string]*string, warnings []string, err error) {
	configs, warnings, err = parseConfigs(c.Configs)
	if err != nil || c.Table == "" {
		return configs, warnings, err
	}
	needed, err := topicconfig.TableSettings(c.Table)
	if err != nil {
		return nil, nil, invalid("%v", err)
	}
	for name, value := range needed {
		if given, ok := configs[name]; ok && (given == nil || *given != value) {
			return nil, nil, invalid("a table of the kind %s sets %s=%s, which a setting contradicts", c.Table, name, value)
		}
		configs[name] = &value
	}
	return configs, warnings, nil
}

type newTopic struct {
	Name string `json:"topic"`
	topicChange
}

type changedTopic struct {
	topics.Result
	Warnings []string `json:"warnings,omitempty" doc:"Values that were stored, but are probably not what was meant."`
}

func (c changedTopic) withBrokerWarning() changedTopic {
	if c.Warning != "" {
		c.Warnings = append(c.Warnings, c.Warning)
	}
	return c
}

func createTopic(q *request, t newTopic) (c changedTopic, err error) {
	if len(t.Append) > 0 {
		return c, invalid("a new topic has no settings to append to: send configs")
	}

	o := topics.CreateOptions{Partitions: t.Partitions, ReplicationFactor: -1}
	o.Configs, c.Warnings, err = t.settings()
	if err != nil {
		return c, err
	}
	c.Result, err = only(topics.Create(q.ctx, q.admin, []string{units.Trim(t.Name)}, o))
	return c.withBrokerWarning(), err
}

func alterTopic(q *request, change topicChange) (c changedTopic, err error) {
	if change.Partitions == 0 && len(change.Configs)+len(change.Append) == 0 && change.Table == "" {
		return c, invalid("nothing to change: send partitions, configs or table")
	}
	change.Configs, c.Warnings, err = change.settings()
	if err != nil {
		return c, err
	}
	o := topics.AlterOptions{Partitions: change.Partitions}
	for name, value := range change.Configs {
		op := kadm.SetConfig
		if value == nil {
			op = kadm.DeleteConfig
		}
		o.Configs = append(o.Configs, kadm.AlterConfig{Op: op, Name: name, Value: value})
	}
	for name, entries := range change.Append {
		o.Configs = append(o.Configs, kadm.AlterConfig{Op: kadm.AppendConfig, Name: name, Value: &entries})
	}
	names := []string{q.http.PathValue("topic")}
	losses := topics.HistoryLostByAlter(q.ctx, q.kafka, names, o.Configs)
	results, err := topics.Alter(q.ctx, q.admin, names, o)
	c.Result, err = only(losses.AddTo(results), err)
	return c.withBrokerWarning(), err
}

func deleteTopic(q *request) (topics.Result, error) {
	names := []string{q.http.PathValue("topic")}
	losses := topics.HistoryLostByDelete(q.ctx, q.kafka, names)
	results, err := topics.Delete(q.ctx, q.admin, names, false)
	return only(losses.AddTo(results), err)
}

// only unwraps the results of an admin operation on one resource.
func only[T any](results []T, err error) (result T, _ error) {
	if err != nil {
		return result, err
	} else if len(results) == 0 {
		return result, errors.New("the broker's response has no result")
	}
	return results[0], nil
}
