package tablecopy

import (
	"encoding/json"
	"maps"
	"strconv"
	"strings"

	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/rewritepaths"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/expunge"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/snapshot"
)

// fileRole is what a file is to its table. A file refers only to files with lower roles.
type fileRole int

// The roles. Files of the first two hold no paths.
const (
	roleStatistics fileRole = iota // optional, and never read by korvet
	roleData
	roleDeletes
	roleManifest
	roleManifestList
	roleHiddenList
	roleChain // a metadata file or a version hint; they are written last, so that no half table appears
)

// resolver is called for each file that another refers to. It returns the length of that file's copy.
type resolver func(location string, role fileRole) (int64, error)

// translation turns the files of one table into those of its copy. Package rewritepaths translates Iceberg's files, and
// this adds korvet's hidden files and table properties.
type translation struct {
	visible, hidden rewritepaths.Mapping
	targetFolder    string // the namespace's folder in the target

	// Both are nil unless the copy is a table of its own, which can exist beside the original.
	identity *Identity
	renamed  *strings.Replacer // turns the target's name for the table's folder into the source's
}

// Identity tells a copy of a table from its original.
type Identity struct {
	UUID  string
	Topic tables.Incarnation
	// Properties describe the topic: see tables.TopicProperties.
	Properties map[string]string
}

// apply replaces the properties that belong to the original's topic and cluster.
func (id *Identity) apply(properties map[string]string) {
	tables.RemoveTopicProperties(properties)
	maps.Copy(properties, id.Properties)
	properties[tables.TopicProperty] = id.Topic.Topic
	properties[tables.TopicIDProperty] = id.Topic.ID

	// No worker has known the new location, and those of another cluster may have lower fences than the original's.
	delete(properties, tables.FenceProperty)
}

// newTranslation returns the translation between two locations of a table.
func newTranslation(from, to, targetFolder string) *translation {
	return &translation{
		visible:      rewritepaths.Mapping{From: from, To: to},
		hidden:       rewritepaths.Mapping{From: manifest.HiddenFolder(from), To: manifest.HiddenFolder(to)},
		targetFolder: targetFolder,
	}
}

// nameOf returns the name of a file that the table refers to. It refuses one outside the table's folders.
func (t *translation) nameOf(location string) (string, error) {
	translated, err := t.mappingOf(location).Path(location)
	return strings.TrimPrefix(translated, t.targetFolder), err
}

// mappingOf returns the mapping for a file of the table, and for the paths in it.
func (t *translation) mappingOf(location string) rewritepaths.Mapping {
	if manifest.InFolder(t.hidden.From, location) {
		return t.hidden
	}
	return t.visible
}

// rootsOf returns the files that a state's metadata file refers to, except earlier versions.
func rootsOf(s *tables.State) map[string]fileRole {
	m := s.Metadata()
	roots := map[string]fileRole{}
	for f := range m.Statistics() {
		roots[f.StatisticsPath] = roleStatistics
	}
	for f := range m.PartitionStatistics() {
		roots[f.StatisticsPath] = roleStatistics
	}

	for _, one := range m.Snapshots() {
		roots[one.ManifestList] = roleManifestList
	}
	if list := s.Property(tables.HiddenProperty); list != "" {
		roots[list] = roleHiddenList
	}
	return roots
}

// isCurrentRoot reports whether a state's rows depend on one of its roots. The others serve only time travel and
// engines.
func isCurrentRoot(s *tables.State, location string) bool {
	current := s.Metadata().CurrentSnapshot()
	return location == s.Property(tables.HiddenProperty) || (current != nil && location == current.ManifestList)
}

// translateList translates a file that lists others: one with roleManifest or above.
func (t *translation) translateList(role fileRole, data []byte, resolve resolver) ([]byte, error) {
	as := func(role fileRole) rewritepaths.Sizer {
		return func(location string) (int64, error) { return resolve(location, role) }
	}

	switch role {
	case roleManifest:
		return t.visible.ManifestWith(data, as(roleDeletes), func(location string) error {
			_, err := resolve(location, roleData)
			return err
		})
	case roleManifestList:
		return t.visible.ManifestList(data, as(roleManifest))
	}
	return manifest.RelocateHidden(data, t.optionalPath, as(roleData), as(roleDeletes))
}

func (t *translation) optionalPath(location string) (string, error) {
	if location == "" {
		return "", nil
	}
	return t.mappingOf(location).Path(location)
}

// chainFiles returns the files, by new location, of a metadata chain that begins with a state. That version keeps its
// number and all its snapshots.
func (t *translation) chainFiles(s *tables.State) (map[string][]byte, error) {
	location, err := t.visible.Path(s.MetadataLocation())
	if err != nil {
		return nil, err
	}
	metadata, err := t.metadata(s)
	if err != nil {
		return nil, err
	}

	hint := t.visible.To + "/metadata/" + chain.HintFile
	return map[string][]byte{location: metadata, hint: strconv.AppendInt(nil, s.Version(), 10)}, nil
}

func (t *translation) metadata(s *tables.State) ([]byte, error) {
	properties, err := t.properties(s)
	if err != nil {
		return nil, err
	}

	var fields map[string]json.RawMessage
	if err := json.Unmarshal(s.Raw(), &fields); err != nil {
		return nil, err
	}
	changed := map[string]any{"properties": properties, "snapshots": uncounted(s), "metadata-log": []any{}}
	if t.identity != nil {
		t.identity.apply(properties)
		changed["table-uuid"] = t.identity.UUID
	}
	for name, value := range changed {
		fields[name], err = json.Marshal(value)
		if err != nil {
			return nil, err
		}
	}

	raw, err := json.Marshal(fields)
	if err != nil {
		return nil, err
	}
	return t.visible.Metadata(raw)
}

// properties translates the properties that hold a location. Engines cannot set any of them.
func (t *translation) properties(s *tables.State) (_ map[string]string, err error) {
	properties := maps.Clone(s.Metadata().Properties())
	for _, name := range []string{tables.HiddenProperty, table.WriteDataPathKey, table.WriteMetadataPathKey} {
		if properties[name] == "" {
			continue
		}
		properties[name], err = t.optionalPath(properties[name])
		if err != nil {
			return nil, err
		}
	}

	erasure := expunge.ErasureOf(s)
	if erasure.Stage == "" {
		return properties, nil
	}

	if erasure.Stage == expunge.StageGrace {
		// The final check searches the version in which the history was cut. That one stays behind, so cut again.
		erasure.Stage = expunge.StageFiles
	}
	erasure.FirstCut = expunge.ErasureCut{} // Its times say nothing about the objects of another store.
	erasure.CutVersion, err = t.optionalPath(erasure.CutVersion)
	maps.Copy(properties, erasure.Properties())
	return properties, err
}

// uncounted returns a state's snapshots. Translated delete files have other sizes, so the snapshots that have any lose
// snapshot.CountedProperty, and the next commit counts the files again.
func uncounted(s *tables.State) []table.Snapshot {
	snapshots := append([]table.Snapshot{}, s.Metadata().Snapshots()...)
	for i := range snapshots {
		totals := snapshot.CountedTotals(&snapshots[i])
		if totals == nil || totals.DeleteFiles == 0 {
			continue
		}

		summary := *snapshots[i].Summary
		summary.Properties = maps.Clone(summary.Properties)
		delete(summary.Properties, snapshot.CountedProperty)
		snapshots[i].Summary = &summary
	}
	return snapshots
}
