package topicscmd

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/metadata"
)

// withTable returns the settings of --config together with those that --table stands for.
func (f *topicsFlags) withTable(configs map[string]*string) (map[string]*string, error) {
	if f.table == "" {
		return configs, nil
	}
	needed, err := topicconfig.TableSettings(f.table)
	if err != nil {
		return nil, fmt.Errorf("--table: %w", err)
	}
	deleted := units.SplitEach(f.deleteConfigs, units.SplitList)
	all := map[string]*string{}
	maps.Copy(all, configs)
	for _, name := range slices.Sorted(maps.Keys(needed)) {
		value := needed[name]
		differs := configs[name] != nil && *configs[name] != value
		if differs || slices.Contains(deleted, name) {
			return nil, fmt.Errorf("--table %s sets %s=%s, which another flag contradicts", f.table, name, value)
		}
		all[name] = &value
	}
	return all, nil
}

// warnOfMissingTables warns about each topic that was to be created with a table, but exists already without one.
func (f *topicsFlags) warnOfMissingTables(ctx context.Context, admin *kadm.Client, changed []topics.Result,
	stderr io.Writer) {
	for _, result := range changed {
		if f.table == "" || result.Done != "exists" {
			continue
		}

		// The user may not be allowed to read the settings.
		settings, err := topics.Settings(ctx, admin, result.Topic)
		if err == nil && !topics.HasTable(settings) {
			output.Warning(stderr, topics.NoTableAdvice(result.Topic, f.table))
		}
	}
}

// warnOfCollidingTables warns about each changed topic whose table would have the same name as another topic's.
func warnOfCollidingTables(ctx context.Context, admin *kadm.Client, changed []topics.Result,
	configs map[string]*string, stderr io.Writer) {
	if configs["remote.storage.enable"] == nil {
		return // Listing every topic is too costly for a change that asks for no table.
	}

	byTable := topics.ByTableName(ctx, admin)
	lacksTable := func(topic string) bool {
		settings, _ := topics.Settings(ctx, admin, topic) // The user may not be allowed to read the settings.
		return !topics.HasTable(settings)
	}

	for _, result := range changed {
		name := metadata.TableName(result.Topic)
		if result.Error != "" || len(byTable[name]) < 2 || lacksTable(result.Topic) {
			continue
		}

		colliding := slices.DeleteFunc(byTable[name], lacksTable)
		delete(byTable, name) // One warning names all of these topics.
		if len(colliding) > 1 {
			output.Warning(stderr, fmt.Sprintf("only one of the topics %s can have the table %s, and the next gets "+
				"a name such as %[2]s_2: 'korvet tables list' shows which", strings.Join(colliding, ", "), name))
		}
	}
}
