package tablecopy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// file is an object that the target must have.
type file struct {
	name    string // below the namespace's folder in the target
	role    fileRole
	table   *translation    // nil for backups, schemas and other objects beside the tables
	listed  objstore.Object // in the source
	content []byte          // only with roleChain
	current bool            // the table's present rows depend on it

	missing bool  // the source has lost it
	waived  bool  // it is missing, and the target does without it
	copied  bool  // the target has it
	size    int64 // in the target
}

func (f *file) isOfTable() bool { return f.table != nil }

// sourceName returns the file's name in the source, which differs only if its table gets another folder.
func (f *file) sourceName() string {
	if f.table == nil || f.table.renamed == nil {
		return f.name
	}
	return f.table.renamed.Replace(f.name)
}

// reference is a file that a manifest or a list names. Successive manifests repeat most of them, so they are interned.
type reference struct {
	name string
	role fileRole
}

// Plan is the files that the target must have. Of a table, those are the files of its current version with all its
// snapshots. Orphans, live tables and the files of superseded versions stay behind, and so do the rows that an
// unfinished erasure is about to delete by their age.
type Plan struct {
	tables int
	files  map[string]*file // by name
}

// add adds a file. An engine can register any file of its table as statistics, so the higher role wins.
func (p *Plan) add(f file) {
	known := p.files[f.name]
	if known == nil || known.role < f.role {
		p.files[f.name] = new(f)
	} else if f.current {
		known.current = true
	}
}

// addRoots adds the files that a version of a table names.
func (p *Plan) addRoots(t *translation, s *tables.State) error {
	for location, role := range rootsOf(s) {
		name, err := t.nameOf(location)
		if err != nil {
			return err
		}
		p.add(file{name: name, role: role, table: t, current: isCurrentRoot(s, location)})
	}
	return nil
}

func (p *Plan) withRole(role fileRole) (files []*file) {
	for _, f := range p.files {
		if f.role == role && !f.missing {
			files = append(files, f)
		}
	}
	slices.SortFunc(files, func(a, b *file) int { return strings.Compare(a.name, b.name) })
	return files
}

// Copied counts the plan's tables, and the files and bytes that a Copier has brought to the target or found there.
func (p *Plan) Copied() (tables int, files, bytes int64) {
	for _, f := range p.files {
		if f.copied {
			files++
			bytes += f.size
		}
	}
	return p.tables, files, bytes
}

// Missing returns the names of the files that the source lacks, except statistics, which are optional.
func (p *Plan) Missing() []string { return p.missing(func(*file) bool { return true }) }

// MissingFromTables is Missing without the objects beside the tables.
func (p *Plan) MissingFromTables() []string { return p.missing((*file).isOfTable) }

// missing returns the names of the selected files that the source lacks.
func (p *Plan) missing(selects func(*file) bool) (names []string) {
	for name, f := range p.files {
		if f.missing && f.role != roleStatistics && selects(f) {
			names = append(names, name)
		}
	}
	return names
}

// waiveOldSnapshots does without the missing files that only earlier snapshots need. A snapshot that was already
// unreadable in the original must not keep the present rows from being restored.
func (p *Plan) waiveOldSnapshots() {
	for _, f := range p.files {
		f.waived = f.missing && !f.current
	}
}

// checkComplete returns ErrMissing for a file that is missing and not waived. allowGaps excuses data files.
func (p *Plan) checkComplete(allowGaps bool) error {
	needed := p.missing(func(f *file) bool { return !f.waived && (!allowGaps || f.role != roleData) })
	if len(needed) > 0 {
		return fmt.Errorf("%w: %q", ErrMissing, slices.Min(needed))
	}
	return nil
}

// unlistedFolders are not copied whole. Hidden files go with their table. The signing key stays behind, because engines
// may be able to read the target.
var unlistedFolders = []string{manifest.HiddenFolders, manifest.LiveMarkers, remote.ServedFolder}

// addListing adds the objects beside the tables, and notes which files exist.
func (p *Plan) addListing(objects listing) {
	for name := range objects {
		folder := topFolder(name)
		if folder != "" && !remote.MayHoldTable(folder) && !slices.Contains(unlistedFolders, folder) {
			p.add(file{name: name, role: roleData})
		}
	}
	p.noteListed(objects)
}

// noteListed notes which files exist in the source.
func (p *Plan) noteListed(objects listing) {
	for _, f := range p.files {
		var exists bool
		f.listed, exists = objects[f.sourceName()]
		f.missing = f.missing || (!exists && f.role != roleChain)
	}
}
