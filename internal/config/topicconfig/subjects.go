package topicconfig

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// The settings that say how keys and values without a schema id are decoded.
const (
	KeySubject    = "schema.key.subject"
	KeyMessage    = "schema.key.message"
	KeyVersions   = "schema.key.versions"
	ValueSubject  = "schema.value.subject"
	ValueMessage  = "schema.value.message"
	ValueVersions = "schema.value.versions"
)

// Subject names the schemas of keys or values that have no schema id. Tables store it as JSON.
type Subject struct {
	Name     string `json:"subject,omitempty"`  // empty if the topic names none
	Message  string `json:"message,omitempty"`  // of a Protobuf schema
	Versions string `json:"versions,omitempty"` // a list such as 1,3-5,8-; empty for all
}

// Includes reports whether records may have been written with a version.
func (s Subject) Includes(version int32) bool {
	ranges := SplitList(s.Versions)
	for _, text := range ranges {
		first, last, ok := parseVersionRange(text)
		if ok && first <= int(version) && int(version) <= last {
			return true
		}
	}
	return len(ranges) == 0
}

// Subjects holds the subjects that a topic names.
type Subjects struct{ Key, Value Subject }

// SubjectsIn returns the subjects in a topic's settings, given a function that returns a setting's value.
func SubjectsIn(value func(name string) string) Subjects {
	return Subjects{
		Key:   Subject{value(KeySubject), value(KeyMessage), value(KeyVersions)},
		Value: Subject{value(ValueSubject), value(ValueMessage), value(ValueVersions)},
	}
}

// Subjects returns the subjects that the topic names.
func (e *Effective) Subjects() Subjects { return e.subjects }

// TableSubjects returns the subjects for a table that has used others so far. The table takes a subject only for a part
// that it decodes. It keeps one until the setting is explicitly empty, because Redis may have forgotten the setting.
func (e *Effective) TableSubjects(used Subjects) Subjects {
	format := e.ColumnFormat()
	decodesKeys := format.KeySchema || used.Key.Name != ""
	decodesValues := !format.RawValues || used.Value.Name != ""

	if decodesKeys && e.keySubjectChosen {
		used.Key = e.subjects.Key
	}
	if decodesValues && e.valueSubjectChosen {
		used.Value = e.subjects.Value
	}
	return used
}

func (s *Schema) resolveSubjects(e *Effective, topic string, own map[string]string) {
	e.subjects = SubjectsIn(func(name string) string { return s.value(topic, own, name) })
	e.keySubjectChosen = s.isSet(topic, own, KeySubject)
	e.valueSubjectChosen = s.isSet(topic, own, ValueSubject)
}

// checkSubjects refuses the settings that would have no effect.
func (s *Schema) checkSubjects(topic string, own map[string]string) error {
	for _, names := range [][]string{{KeySubject, KeyMessage, KeyVersions}, {ValueSubject, ValueMessage, ValueVersions}} {
		for _, name := range names {
			if own[name] != "" && s.value(topic, own, names[0]) == "" {
				return s.refuse(topic, own, name, "it needs %s", names[0])
			}
		}
	}
	return nil
}

func checkVersions(list string) string {
	for _, text := range SplitList(list) {
		if _, _, ok := parseVersionRange(text); !ok {
			return fmt.Sprintf("%q must be a version such as 3, or a range such as 3-5 or 3-", text)
		}
	}
	return ""
}

func parseVersionRange(text string) (first, last int, ok bool) {
	from, to, isRange := strings.Cut(text, "-")
	first, err := strconv.Atoi(from)
	switch {
	case err != nil || first < 1:
		return 0, 0, false
	case !isRange:
		return first, first, true
	case to == "":
		return first, math.MaxInt32, true
	}

	last, err = strconv.Atoi(to)
	return first, last, err == nil && first <= last
}
