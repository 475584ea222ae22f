package rewritepaths

import (
	"encoding/json"
	"errors"
	"strings"
)

// object is a JSON object whose values stay encoded, so that numbers and unknown fields are kept exactly.
type object map[string]json.RawMessage

// pathLists are the lists of a metadata file whose elements have a path, each with the name of that field.
var pathLists = [][2]string{
	{"snapshots", "manifest-list"},
	{"metadata-log", "metadata-file"},
	{"statistics", "statistics-path"},
	{"partition-statistics", "statistics-path"},
}

// Metadata translates a metadata file. It leaves the table's properties as they are.
func (m Mapping) Metadata(data []byte) ([]byte, error) {
	var metadata object
	if err := json.Unmarshal(data, &metadata); err != nil {
		return nil, malformed(err)
	}

	if err := m.translateField(metadata, "location"); err != nil {
		return nil, err
	}
	for _, list := range pathLists {
		if err := m.translateList(metadata, list[0], list[1]); err != nil {
			return nil, err
		}
	}
	return json.Marshal(metadata)
}

// translateList translates a field of each element of an optional list.
func (m Mapping) translateList(o object, list, field string) (err error) {
	if o[list] == nil {
		return nil
	}

	var elements []object
	if err := json.Unmarshal(o[list], &elements); err != nil {
		return malformed(err)
	}
	for _, e := range elements {
		if err := m.translateField(e, field); err != nil {
			return err
		}
	}

	o[list], err = json.Marshal(elements)
	return err
}

func (m Mapping) translateField(o object, field string) error {
	var location string
	if json.Unmarshal(o[field], &location) != nil {
		return malformed(errors.New(field + " is not a path"))
	}

	translated, err := m.Path(location)
	if err != nil {
		return err
	}

	o[field], err = json.Marshal(strings.TrimSuffix(translated, "/"))
	return err
}
