package schemastore

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/schema"
)

// The fields of the index. Each prefix is followed by an id, by a version and a subject, or by a subject.
const (
	entryPrefix   = "id:"
	versionPrefix = "version:"
	configPrefix  = "config:"
	modePrefix    = "mode:"
	// changeField gets a random value with every commit. Comparing it makes the commits of all brokers serial.
	changeField = "change"

	deletedSuffix = " deleted"
)

// Global stands for all subjects in settings and modes.
const Global = ""

// Entry describes the schema with one id. Only Purged ever changes, and no entry is removed.
type Entry struct {
	ID         int32              `json:"id"`
	GUID       uuid.UUID          `json:"guid"`
	Format     schema.Format      `json:"format"`
	References []schema.Reference `json:"references,omitempty"`
	// Targets has the id of each reference, which stays valid if the referenced version is deleted.
	Targets []int32 `json:"targets,omitempty"`
	// TextSum is the key of the text. Fingerprint is equal for schemas that differ only in their spelling.
	TextSum     string `json:"text"`
	Fingerprint string `json:"fingerprint"`
	Form
	schema.Contract
	// TwinOf is the id whose versions this one shares, or 0. The two differ in their Numbering.
	TwinOf int32 `json:"twinOf,omitempty"`
	// Size is the bytes of the text and the references.
	Size int `json:"size,omitempty"`
	// Purged is set once the schema's last version was deleted permanently. Stored records can still be decoded.
	Purged bool `json:"purged,omitempty"`
}

// Form identifies an Avro or Protobuf schema more exactly than its fingerprint. Version 0.3.0 did not store it.
type Form struct {
	// Canonical is equal for all spellings of a schema. It does not cover the references.
	Canonical string `json:"canonical,omitempty"`
	// Numbering is the hash of schema.Schema.Numbering, or empty if that is.
	Numbering string `json:"numbering,omitempty"`
}

// Version is a schema's place in a subject.
type Version struct {
	Subject string `json:"subject"`
	Number  int32  `json:"version"`
	ID      int32  `json:"id"`
	Deleted bool   `json:"deleted,omitempty"` // softly
}

// Config holds the settings of a subject, or the global ones. Zero values are unset.
type Config struct {
	Compatibility string `json:"compatibilityLevel,omitempty"`
	Policy        string `json:"compatibilityPolicy,omitempty"`
	Normalize     *bool  `json:"normalize,omitempty"`
}

// State is the registry's content at one moment, without the texts. It is immutable, as is all that it returns.
type State struct {
	change        string
	entries       map[int32]*Entry
	byGUID        map[uuid.UUID]*Entry
	byFingerprint map[string]*Entry
	subjects      map[string][]Version
	uses          map[int32][]Version
	twins         map[int32][]*Entry
	configs       map[string]Config
	modes         map[string]string
	maxID         int32
	versions      int
	bytes         int
	contractBytes int
	parsed        map[string]*Entry // by stored value, so that the next state parses only what changed
}

// Entry returns the schema with an id, or nil.
func (s *State) Entry(id schema.ID) *Entry {
	if id.GUID != uuid.Nil {
		return s.byGUID[id.GUID]
	}
	return s.entries[id.Number]
}

// WithFingerprint returns the oldest schema with a fingerprint that is not purged, or nil.
func (s *State) WithFingerprint(fingerprint string) *Entry { return s.byFingerprint[fingerprint] }

// Subjects returns the sorted names of the subjects that have versions, including deleted ones.
func (s *State) Subjects() []string { return slices.Sorted(maps.Keys(s.subjects)) }

// Versions returns a subject's versions in ascending order, including deleted ones.
func (s *State) Versions(subject string) []Version { return s.subjects[subject] }

// History is Versions in the form that decoders use.
func (s *State) History(subject string) (versions []schema.Version) {
	for _, v := range s.subjects[subject] {
		versions = append(versions, schema.Version{Number: v.Number, ID: v.ID, Deleted: v.Deleted})
	}
	return versions
}

// Uses returns the versions that have a schema, including deleted ones, sorted by subject and number.
func (s *State) Uses(id int32) []Version {
	if e := s.entries[id]; e != nil && e.TwinOf != 0 {
		id = e.TwinOf
	}
	return s.uses[id]
}

// Twins returns the entries that share the versions of an id, in no order.
func (s *State) Twins(id int32) []*Entry { return s.twins[id] }

// IsPurged reports whether an entry, or the one whose twin it is, was deleted permanently.
func (s *State) IsPurged(e *Entry) bool {
	of := s.entries[e.TwinOf]
	originalPurged := of != nil && of.Purged
	return e.Purged || originalPurged
}

// Referrers returns the sorted ids of the schemas that reference a version and have a version that is not deleted.
func (s *State) Referrers(v Version) (ids []int32) {
	for id, e := range s.entries {
		refers := slices.ContainsFunc(e.References, func(r schema.Reference) bool {
			return r.Subject == v.Subject && r.Version == v.Number
		})
		if refers && slices.ContainsFunc(s.uses[id], func(use Version) bool { return !use.Deleted }) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// Config returns the settings that are stored for a subject or for Global.
func (s *State) Config(subject string) Config { return s.configs[subject] }

// Mode returns the mode that is stored for a subject or for Global, or "".
func (s *State) Mode(subject string) string { return s.modes[subject] }

// MaxID returns the highest id, or 0.
func (s *State) MaxID() int32 { return s.maxID }

// Size returns how many ids, versions, settings and modes are stored.
func (s *State) Size() int { return len(s.entries) + s.versions + len(s.configs) + len(s.modes) }

// Bytes returns the total Size of all entries.
func (s *State) Bytes() int { return s.bytes }

// ContractBytes returns the stored size of the entries that have a contract.
func (s *State) ContractBytes() int { return s.contractBytes }

// decodeState builds a state from the index. It ignores fields of later releases. previous may be nil.
func decodeState(fields map[string]string, previous *State) (*State, error) {
	s := &State{
		change: fields[changeField], entries: map[int32]*Entry{}, byGUID: map[uuid.UUID]*Entry{},
		byFingerprint: map[string]*Entry{}, subjects: map[string][]Version{}, uses: map[int32][]Version{},
		configs: map[string]Config{}, modes: map[string]string{}, parsed: map[string]*Entry{},
		twins: map[int32][]*Entry{},
	}
	var parsed map[string]*Entry
	if previous != nil {
		parsed = previous.parsed
	}
	for field, value := range fields {
		var err error
		switch kind, rest, _ := strings.Cut(field, ":"); kind + ":" {
		case entryPrefix:
			err = s.addEntry(value, parsed[value])
		case versionPrefix:
			err = s.addVersion(rest, value)
		case configPrefix:
			var c Config
			err = json.Unmarshal([]byte(value), &c)
			s.configs[rest] = c
		case modePrefix:
			s.modes[rest] = value
		}
		if err != nil {
			return nil, fmt.Errorf("field %q: %w", field, err)
		}
	}
	for _, versions := range s.subjects {
		slices.SortFunc(versions, compareVersions)
	}
	for id, versions := range s.uses {
		if s.entries[id] == nil {
			return nil, fmt.Errorf("subject %q has schema %d, which does not exist", versions[0].Subject, id)
		}
		slices.SortFunc(versions, compareVersions)
	}
	return s, nil
}

func compareVersions(a, b Version) int {
	return cmp.Or(cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Number, b.Number))
}

func (s *State) addEntry(value string, e *Entry) error {
	if e == nil {
		e = new(Entry)
		if err := json.Unmarshal([]byte(value), e); err != nil {
			return err
		}
		if len(e.Targets) != len(e.References) {
			return fmt.Errorf("%d references have %d targets", len(e.References), len(e.Targets))
		}
	}
	s.parsed[value] = e
	s.entries[e.ID] = e
	s.maxID = max(s.maxID, e.ID)
	s.bytes += e.Size
	if e.Contract != (schema.Contract{}) {
		s.contractBytes += len(value)
	}
	if e.TwinOf != 0 {
		s.twins[e.TwinOf] = append(s.twins[e.TwinOf], e)
	}
	// Entries with the same GUID are the same schema, registered again after it was purged, or imported twice.
	if other := s.byGUID[e.GUID]; other == nil || e.precedes(other) {
		s.byGUID[e.GUID] = e
	}
	if other := s.byFingerprint[e.Fingerprint]; !e.Purged && (other == nil || e.ID < other.ID) {
		s.byFingerprint[e.Fingerprint] = e
	}
	return nil
}

// precedes orders the entries of one GUID: those that are not purged come first, and then the lowest id.
func (e *Entry) precedes(other *Entry) bool {
	if e.Purged != other.Purged {
		return other.Purged
	}
	return e.ID < other.ID
}

func (s *State) addVersion(name, value string) error {
	number, subject, _ := strings.Cut(name, ":")
	value, deleted := strings.CutSuffix(value, deletedSuffix)
	n, errNumber := strconv.ParseInt(number, 10, 32)
	id, errID := strconv.ParseInt(value, 10, 32)
	if err := cmp.Or(errNumber, errID); err != nil {
		return err
	}
	v := Version{Subject: subject, Number: int32(n), ID: int32(id), Deleted: deleted}
	s.subjects[subject], s.uses[v.ID] = append(s.subjects[subject], v), append(s.uses[v.ID], v)
	s.versions++
	return nil
}

// Change holds the fields of the index that one commit writes. An empty value deletes its field.
type Change map[string]string

// PutEntry adds an entry, or replaces it to change Purged.
func (c Change) PutEntry(e Entry) {
	value, _ := json.Marshal(e) // this type always encodes
	c[entryField(e.ID)] = string(value)
}

// PutVersion adds or replaces a version.
func (c Change) PutVersion(v Version) {
	value := strconv.Itoa(int(v.ID))
	if v.Deleted {
		value += deletedSuffix
	}
	c[versionField(v)] = value
}

// RemoveVersion deletes a version permanently.
func (c Change) RemoveVersion(v Version) { c[versionField(v)] = "" }

// PutConfig replaces the settings of a subject or of Global. The zero value removes them.
func (c Change) PutConfig(subject string, config Config) {
	c[configPrefix+subject] = ""
	if config != (Config{}) {
		value, _ := json.Marshal(config) // this type always encodes
		c[configPrefix+subject] = string(value)
	}
}

// PutMode replaces the mode of a subject or of Global. An empty mode removes it.
func (c Change) PutMode(subject, mode string) { c[modePrefix+subject] = mode }

func entryField(id int32) string { return entryPrefix + strconv.Itoa(int(id)) }

func versionField(v Version) string {
	return versionPrefix + strconv.Itoa(int(v.Number)) + ":" + v.Subject
}
