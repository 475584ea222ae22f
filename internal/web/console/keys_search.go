package console

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/registry"
	"github.com/korvet-io/korvet/internal/storage/lookup"
)

// keySearch finds the records of one look-up.
type keySearch struct {
	*request
	topic   *metadata.Topic
	decoder *messages.Decoder // nil without a registry
}

func isLive(r *lookup.Record) bool { return r != nil && !r.Deletes }

// find returns the latest record of each key, which may be a tombstone, or nil.
func (s keySearch) find(keys []string, encoding string) (latest []*lookup.Record, warning string, _ error) {
	forms, err := s.storedForms(s.topic, keys, encoding)
	if err != nil {
		return nil, "", err
	}
	found, err := s.findForms(forms)
	if err != nil {
		return nil, "", err
	}
	for _, records := range found {
		latest = append(latest, latestOf(records))
	}

	if encoding == "" {
		warning, err = s.addEncoded(keys, latest)
	}
	return latest, warning, err
}

// addEncoded looks for the keys that have no record as text, this time encoded with the topic's key schema. A record with
// exactly the given bytes therefore wins, and costs no read of the registry.
func (s keySearch) addEncoded(keys []string, latest []*lookup.Record) (warning string, _ error) {
	var missing []int
	var readings [][]string
	for i, key := range keys {
		if !isLive(latest[i]) && utf8.ValidString(key) {
			missing = append(missing, i)
			readings = append(readings, readingsOf(key))
		}
	}
	subject := keySubject(s.topic)
	if len(missing) == 0 || !s.opt.Registry || !registry.Allows(s.access, registry.Read, subject) {
		return "", nil
	}

	encoders, err := s.keyEncoders(s.topic, len(missing))
	if err != nil || len(encoders) == 0 {
		return "", err
	}
	forms, mismatches, err := encodeKeys(encoders, readings)
	if err != nil {
		return "", err
	}
	found, err := s.findForms(forms)
	if err != nil {
		return "", err
	}

	for n, i := range missing {
		latest[i], err = s.latestWithSchema(found[n])
		if err != nil {
			return "", err
		}
		if len(forms[n]) == 0 {
			warning = cmp.Or(warning, fmt.Sprintf("the topic's keys have the schema of subject %q, which %.200q does not "+
				"match: %v", subject, keys[i], mismatches[n]))
		}
	}
	return warning, nil
}

// readingsOf returns the JSON that a text may stand for: itself, and the string with its characters.
func readingsOf(text string) (readings []string) {
	if json.Valid([]byte(text)) {
		readings = append(readings, text)
	}
	return append(readings, string(messages.Quote([]byte(text))))
}

// latestWithSchema passes over the records whose keys only happen to have the bytes of an encoding without a schema id.
// The Avro number 49, for example, is also the text b.
func (s keySearch) latestWithSchema(records []*lookup.Record) (*lookup.Record, error) {
	var accepted []*lookup.Record
	for _, found := range records {
		r, err := kafkaRecord(s.topic, found)
		if err != nil {
			return nil, err
		}
		decoded, err := s.decoder.Decode(s.ctx, r, schema.Key)
		if err != nil {
			return nil, err
		}

		hasSchema := decoded != nil && decoded.Err == nil
		if hasSchema || found.Deletes {
			accepted = append(accepted, found)
		}
	}
	return latestOf(accepted), nil
}

// findForms returns, for each key, the latest records of the forms in which it may be stored.
func (s keySearch) findForms(forms [][][]byte) ([][]*lookup.Record, error) {
	found := make([][]*lookup.Record, len(forms))
	all := slices.Concat(forms...)
	if len(all) == 0 {
		return found, nil
	}

	ctx, cancel := context.WithTimeout(s.ctx, lookupTimeout)
	defer cancel()
	records, err := s.Keys.Find(ctx, s.topic.Name, all)
	if err != nil {
		return nil, lookupError(s.topic.Name, err)
	}

	for i, ofKey := range forms {
		found[i] = slices.DeleteFunc(records[:len(ofKey)], func(r *lookup.Record) bool { return r == nil })
		records = records[len(ofKey):]
	}
	return found, nil
}

// latestOf returns nil if there are no records.
func latestOf(records []*lookup.Record) (latest *lookup.Record) {
	for _, r := range records {
		if r.After(latest) {
			latest = r
		}
	}
	return latest
}
