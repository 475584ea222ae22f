package topicrestore

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
)

// topicSuffixes end the subjects that serializers name after a topic.
var topicSuffixes = []string{"-key", "-value"}

// subjectPair is a subject's name in the backup and in the cluster.
type subjectPair struct{ from, to string }

// schemaMerge is what a cluster's registry needs of a backup's. Records name their schemas by id, so a schema keeps its
// id, and nothing that the cluster has is replaced.
type schemaMerge struct {
	saved, current *schemastore.State

	change          schemastore.Change
	added           []*schemastore.Entry // those that the cluster has never had
	changedSubjects []string

	seenSubjects map[subjectPair]bool
	seenIDs      map[int32]bool
}

func mergeSchemas(saved, current *schemastore.State, subjects []subjectPair) (*schemaMerge, error) {
	m := &schemaMerge{
		saved: saved, current: current, change: schemastore.Change{},
		seenSubjects: map[subjectPair]bool{}, seenIDs: map[int32]bool{},
	}
	for _, pair := range subjects {
		if err := m.addSubject(pair); err != nil {
			return nil, err
		}
	}
	return m, nil
}

func (m *schemaMerge) addSubject(pair subjectPair) error {
	versions := m.saved.Versions(pair.from)
	if m.seenSubjects[pair] || len(versions) == 0 {
		return nil
	}
	m.seenSubjects[pair] = true

	existing := m.current.Versions(pair.to)
	if len(existing) == 0 {
		m.addSettings(pair)
	}
	for _, v := range versions {
		v.Subject = pair.to
		if err := m.addVersion(v, existing); err != nil {
			return err
		}
		if err := m.addEntry(m.saved.Entry(schema.ID{Number: v.ID})); err != nil {
			return err
		}
	}
	return nil
}

func (m *schemaMerge) addSettings(pair subjectPair) {
	var unset schemastore.Config
	if config := m.saved.Config(pair.from); config != unset && m.current.Config(pair.to) == unset {
		m.change.PutConfig(pair.to, config)
	}
	if mode := m.saved.Mode(pair.from); mode != "" && m.current.Mode(pair.to) == "" {
		m.change.PutMode(pair.to, mode)
	}
}

// addVersion adds a version to a subject that has the existing ones. In a subject that is in use, a version that was
// deleted stays so. Records can still be decoded with it.
func (m *schemaMerge) addVersion(v schemastore.Version, existing []schemastore.Version) error {
	inUse := slices.ContainsFunc(existing, func(other schemastore.Version) bool { return !other.Deleted })
	hasSchema := slices.ContainsFunc(existing, func(other schemastore.Version) bool { return other.ID == v.ID })
	i := slices.IndexFunc(existing, func(other schemastore.Version) bool { return other.Number == v.Number })
	numberTaken := i >= 0 && existing[i].ID != v.ID

	switch {
	case hasSchema && (inUse || numberTaken), i >= 0 && existing[i] == v:
		return nil
	case numberTaken:
		return fmt.Errorf("version %d of subject %q has another schema in the backup: delete the subject permanently, "+
			"or use another name with --as", v.Number, v.Subject)
	}

	v.Deleted = v.Deleted || inUse
	m.change.PutVersion(v)
	m.changedSubjects = append(m.changedSubjects, v.Subject)
	return nil
}

// addEntry makes the cluster serve a schema, its other spellings and what it references.
func (m *schemaMerge) addEntry(e *schemastore.Entry) error {
	if e == nil || m.seenIDs[e.ID] {
		return nil
	}
	m.seenIDs[e.ID] = true

	switch known := m.current.Entry(schema.ID{Number: e.ID}); {
	case known == nil:
		m.change.PutEntry(*e)
		m.added = append(m.added, e)
	case known.Fingerprint != e.Fingerprint:
		return fmt.Errorf("the schema id %d means another schema in this cluster than in the backup, "+
			"so the topic's records would be misread: restore the whole backup to a new installation instead", e.ID)
	case known.Purged && !e.Purged:
		revived := *known
		revived.Purged = false
		m.change.PutEntry(revived)
	}

	related := slices.Clone(m.saved.Twins(e.ID))
	for _, id := range e.Targets {
		related = append(related, m.saved.Entry(schema.ID{Number: id}))
	}
	for _, other := range related {
		if err := m.addEntry(other); err != nil {
			return err
		}
	}
	for _, reference := range e.References {
		if err := m.addSubject(subjectPair{from: reference.Subject, to: reference.Subject}); err != nil {
			return err
		}
	}
	return nil
}

// subjectsLeftOut quotes the subjects that may belong to any topic, and whose schemas the cluster does not serve. Finding
// out whether the topic uses them would mean reading all its records.
func (m *schemaMerge) subjectsLeftOut() (quoted []string) {
	for _, name := range m.saved.Subjects() {
		namesTopic := slices.ContainsFunc(topicSuffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
		if !namesTopic && slices.ContainsFunc(m.saved.Versions(name), m.lacks) {
			quoted = append(quoted, strconv.Quote(name))
		}
	}
	return quoted
}

func (m *schemaMerge) lacks(v schemastore.Version) bool {
	id := schema.ID{Number: v.ID}
	saved, known := m.saved.Entry(id), m.current.Entry(id)
	served := known != nil && !known.Purged && saved != nil && known.Fingerprint == saved.Fingerprint
	return !served && !m.seenIDs[v.ID]
}
