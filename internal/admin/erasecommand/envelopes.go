package erasecommand

import (
	"bytes"
	"fmt"

	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// A DELETE names columns, which come from inside Kafka Connect's and Debezium's envelopes, and users write the same
// names in a filter. So a filter is also applied to what those envelopes hold.

// payload returns the content of Connect's envelope, or json itself if it is none.
func payload(json []byte) []byte {
	inner := jsonscan.Find(json, "payload")
	if inner == nil || jsonscan.Find(json, "schema") == nil {
		return json
	}
	return inner
}

// unwrapped returns the further readings of a value: its payload, and both row images of a change event. Each image
// also appears under both names, so that value.after.customer finds the event that deleted the customer.
func unwrapped(json []byte) (readings [][]byte) {
	event := payload(json)
	readings = append(readings, event)
	if jsonscan.Find(event, "op") == nil {
		return readings
	}

	for _, name := range []string{"after", "before"} {
		image := jsonscan.Find(event, name)
		if bytes.HasPrefix(image, []byte(`"`)) { // MongoDB's documents are JSON in a string
			document, _ := jsonscan.Unquote(image)
			image = jsonscan.Value(document)
		}
		if jsonscan.IsNull(image) {
			continue
		}

		both := fmt.Appendf(nil, `{"before":%[1]s,"after":%[1]s}`, image)
		readings = append(readings, image, both)
		if len(event) < len(json) {
			readings = append(readings, fmt.Appendf(nil, `{"payload":%s}`, both))
		}
	}
	return readings
}
