package mirror

import (
	"slices"
	"testing"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/migrate"
)

// A value from a pattern is described as a default, and the target's rows would expire without a word.
func TestAPinnedTableRetentionIsListedAsNotCopied(t *testing.T) {
	for value, want := range map[string][]string{"-1": {topicconfig.TableRetention + "=-1"}, "-2": nil} {
		from := migrate.Settings{Values: map[string]string{topicconfig.TableRetention: value}}
		if _, left := differences(from, migrate.Settings{}, nil); !slices.Equal(left, want) {
			t.Errorf("with %s: got %q, want %q", value, left, want)
		}
	}
}

func TestAMirrorOfAMaterializedViewIsAnOrdinaryTopic(t *testing.T) {
	const marker = topicconfig.MaterializedViewName
	from := migrate.Settings{Values: map[string]string{marker: "true"}, Own: []string{marker}}
	to := migrate.Settings{Values: map[string]string{marker: "false"}}
	if changes, _ := differences(from, to, nil); len(changes) > 0 {
		t.Errorf("the mirror gets %v", changes)
	}
}
