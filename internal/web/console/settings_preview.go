package console

import (
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// parseConfigs converts typed settings as the command line does. Null values stay null.
func parseConfigs(typed map[string]*string) (configs map[string]*string, warnings []string, err error) {
	configs = map[string]*string{}
	warnings = []string{}
	for _, key := range slices.Sorted(maps.Keys(typed)) {
		name, text := units.Trim(key), typed[key]
		if text == nil {
			configs[name] = nil
			continue
		}
		value, err := topicconfig.ParseSetting(name, *text)
		if err != nil {
			return nil, nil, invalid("%v", err)
		}
		configs[name] = &value
		if warning := topicconfig.SettingWarning(name, *text); warning != "" {
			warnings = append(warnings, warning)
		}
	}
	return configs, warnings, nil
}

type previewRequest struct {
	Topic   string             `json:"topic,omitempty" doc:"Absent for the settings of a new topic."`
	Configs map[string]*string `json:"configs"`
}

type settingsPreview struct {
	Configs  map[string]*string `json:"configs" doc:"The values that would be stored."`
	Warnings []string           `json:"warnings" doc:"Values that are valid, but probably not what was meant."`
	Losses   []loss             `json:"losses" doc:"The ways in which the change would delete stored records."`
}

func previewSettings(q *request, r previewRequest) (preview settingsPreview, err error) {
	preview.Losses = []loss{}
	preview.Configs, preview.Warnings, err = parseConfigs(r.Configs)
	if err != nil || r.Topic == "" {
		return preview, err
	}
	t, err := q.topicNamed(r.Topic, acl.AlterConfigs)
	if err != nil {
		return preview, err
	}
	next, err := q.effectiveAfter(t, preview.Configs)
	if err != nil {
		return preview, err
	}
	idle, err := q.reviewRetention(t, &next, preview.Configs)
	if err != nil {
		return preview, err
	}
	preview.Warnings = append(preview.Warnings, idle...)

	for _, cause := range lossCauses(&t.Config, &next) {
		l := loss{Cause: cause}
		if q.access.Allows(acl.Describe, acl.Topic, t.Name) {
			// A failure leaves the number unknown: an operator must be able to lower retention while the store is down.
			if records, total, err := q.countLoss(t, &next, cause); err == nil {
				l.Records, l.Total = &records, total
			}
		}
		if l.Records == nil || *l.Records > 0 {
			preview.Losses = append(preview.Losses, l)
		}
	}
	return preview, nil
}

// reviewRetention refuses what topics.Alter would, and warns of the retentions that a change leaves without effect.
func (q *request) reviewRetention(
	t *metadata.Topic, next *topicconfig.Effective, change map[string]*string,
) (warnings []string, _ error) {
	typed := map[string]string{}
	applying := q.Metadata.Schema().Chosen(t.Name, t.Configs)
	maps.DeleteFunc(applying, func(name, _ string) bool { return t.Config.WhyRetentionIsIdle(name) != "" })
	for name, value := range change {
		delete(applying, name)
		if value != nil {
			typed[name] = *value
		}
	}
	if err := next.CheckRetention(typed); err != nil {
		return nil, invalid("%v", err)
	}

	maps.Copy(applying, typed)
	for _, idle := range next.IdleRetentions(applying) {
		warnings = append(warnings, idle.String())
	}
	return warnings, nil
}

// effectiveAfter validates a change, and returns the settings that would then apply.
func (q *request) effectiveAfter(t *metadata.Topic, change map[string]*string) (topicconfig.Effective, error) {
	wanted := q.Metadata.Schema().Chosen(t.Name, t.Configs)
	for name, value := range change {
		if value == nil {
			delete(wanted, name)
		} else {
			wanted[name] = *value
		}
	}
	own, err := q.Metadata.Schema().Alter(t.Name, t.Configs, wanted)
	if err != nil {
		return topicconfig.Effective{}, invalid("%v", err)
	}
	return q.Metadata.Schema().Effective(t.Name, own), nil
}
