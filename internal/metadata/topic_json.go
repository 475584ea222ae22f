package metadata

import (
	"encoding/json"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

// topicFields is a Topic without its methods.
type topicFields Topic

// storedTopic has the list of a topic's pinned settings in a field of its own, as topicconfig.SplitPins requires.
type storedTopic struct {
	topicFields
	Pinned string `json:"pinned,omitempty"`
}

// MarshalJSON implements json.Marshaler.
func (t Topic) MarshalJSON() ([]byte, error) {
	stored := storedTopic{topicFields: topicFields(t)}
	stored.Configs, stored.Pinned = topicconfig.SplitPins(t.Configs)
	return json.Marshal(stored)
}

// UnmarshalJSON implements json.Unmarshaler.
func (t *Topic) UnmarshalJSON(encoded []byte) error {
	var stored storedTopic
	if err := json.Unmarshal(encoded, &stored); err != nil {
		return err
	}

	*t = Topic(stored.topicFields)
	t.Configs = topicconfig.JoinPins(t.Configs, stored.Pinned)
	return nil
}
