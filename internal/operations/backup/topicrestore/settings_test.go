package topicrestore

import (
	"maps"
	"testing"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
)

func TestARestoredMaterializedViewIsAnOrdinaryTopic(t *testing.T) {
	settings, _ := topicconfig.New(topicconfig.Options{})
	configs := map[string]string{topicconfig.MaterializedViewName: "true", "cleanup.policy": "compact"}
	r := &Restore{
		Options: Options{Name: "copy"}, Backup: Cluster{Settings: settings}, Target: Cluster{Settings: settings},
		source: &source{topic: &metadata.Topic{Name: "totals", Configs: configs}},
	}

	if got, err := r.chooseConfigs(); err != nil || !maps.Equal(got, map[string]string{"cleanup.policy": "compact"}) {
		t.Errorf("the settings are %v, %v", got, err)
	}

	r.Configs = map[string]string{topicconfig.MaterializedViewName: "true"}
	if _, err := r.chooseConfigs(); err == nil {
		t.Error("a restore has set the marker")
	}
}
