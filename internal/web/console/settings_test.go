package console

import (
	"testing"

	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

func TestFormOffersOnlyValuesThatSaveUnchanged(t *testing.T) {
	schema, _ := topicconfig.New(topicconfig.Options{})
	for _, known := range schema.Settings() {
		input, choices := inputFor(&known)
		for _, value := range append(choices, known.Default) {
			typed := documentedSetting{Setting: topics.Setting{Value: value}, Input: input}.Typed()
			parsed, err := topicconfig.ParseSetting(known.Name, typed)
			if err == nil {
				parsed, err = known.Parse(parsed)
			}
			if err != nil || parsed != value {
				t.Errorf("%s=%s is offered as %q and saved as %q, %v", known.Name, value, typed, parsed, err)
			}
		}
	}
}
