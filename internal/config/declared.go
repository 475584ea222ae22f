package config

import (
	"fmt"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// DeclaredSetting is the name of Config.Declared.
const DeclaredSetting = "korvet.declared-topics"

// Declared holds the topics that a broker creates at its start.
type Declared struct {
	Short  string          // the list of NAME:PARTITIONS:TABLE, as it was given
	Topics []DeclaredTopic // those of Short, and then the numbered ones
}

// DeclaredTopic is a topic that a broker creates unless it exists.
type DeclaredTopic struct {
	Name       string
	Partitions int32             // 0 selects the default
	Configs    map[string]string // canonical, and with the settings of its table
}

func declaredRow() setting {
	return setting{name: DeclaredSetting, field: func(c *Config) any { return &c.Declared.Short },
		doc: "Topics that [exist before the broker is ready](declared-topics.md), such as `orders:6:json,logs`. " +
			"Existing topics are never changed."}
}

// Differences describes where an existing topic, with the given settings of its own, departs from the declaration.
// What the declaration leaves out is not compared.
func (t *DeclaredTopic) Differences(schema *topicconfig.Schema, partitions int32, own map[string]string) (list []string) {
	if t.Partitions != 0 && t.Partitions != partitions {
		list = append(list, fmt.Sprintf("partitions=%d (declared: %d)", partitions, t.Partitions))
	}

	for _, name := range slices.Sorted(maps.Keys(t.Configs)) {
		setting, _ := schema.Setting(name) // Load has checked the name.
		actual := schema.Resolve(t.Name, own, setting)[0].Value
		if actual != t.Configs[name] {
			list = append(list, fmt.Sprintf("%s=%s (declared: %s)", name, actual, t.Configs[name]))
		}
	}
	return list
}
