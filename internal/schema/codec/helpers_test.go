package codec

import (
	"errors"

	"github.com/korvet-io/korvet/internal/schema"
)

// encodeStrictly is Encoder.Encode for generated JSON, for which a warning is an error.
func encodeStrictly(s *schema.Schema, id schema.ID, message string, json []byte) ([]byte, error) {
	data, found, err := Encoder{Schema: s, ID: id, Message: message}.Encode(json)
	if len(found) > 0 {
		return nil, errors.New(found[0].Text)
	}
	return data, err
}
