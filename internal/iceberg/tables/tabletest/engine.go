package tabletest

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/apache/iceberg-go"
	iceio "github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/fileio"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/enginecommit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/validate"
)

// engineCatalog commits through enginecommit.Apply, with requirements and updates encoded as over HTTP.
type engineCatalog struct {
	t     *testing.T
	tb    *tables.Table
	turns *validate.Turns
}

func (c engineCatalog) LoadTable(context.Context, table.Identifier) (*table.Table, error) {
	return NewEngineWith(c.t, c.tb, c.turns), nil
}

func (c engineCatalog) CommitTable(
	ctx context.Context, _ table.Identifier, reqs []table.Requirement, updates []table.Update,
) (table.Metadata, string, error) {
	var r table.Requirements
	var u table.Updates
	for _, part := range []struct{ from, to any }{{reqs, &r}, {updates, &u}} {
		raw, err := json.Marshal(part.from)
		if err == nil {
			err = json.Unmarshal(raw, part.to)
		}
		if err != nil {
			return nil, "", err
		}
	}

	s, err := enginecommit.Apply(ctx, c.tb, c.turns, enginecommit.Request{Requirements: r, Updates: u})
	if err != nil {
		return nil, "", err
	}
	return s.Metadata(), s.MetadataLocation(), nil
}

var tableName = table.Identifier{"korvet", "events"}

// NewEngine returns the table as an engine has loaded it.
func NewEngine(t *testing.T, tb *tables.Table) *table.Table {
	t.Helper()
	return NewEngineWith(t, tb, validate.NewTurns(64<<20))
}

// NewEngineWith is NewEngine for commits whose rows are compared in the given turns.
func NewEngineWith(t *testing.T, tb *tables.Table, turns *validate.Turns) *table.Table {
	t.Helper()
	s := State(t, tb)
	fs := func(ctx context.Context) (iceio.IO, error) { return fileio.New(ctx, tb.Chain.Store), nil }
	return table.New(tableName, s.Metadata(), s.MetadataLocation(), fs, engineCatalog{t, tb, turns})
}

// uncheckedCatalog commits on one state without validation, as an external catalog does.
type uncheckedCatalog struct {
	tb   *tables.Table
	base *tables.State
}

func (c uncheckedCatalog) LoadTable(context.Context, table.Identifier) (*table.Table, error) {
	return nil, chain.ErrConflict
}

func (c uncheckedCatalog) CommitTable(
	ctx context.Context, _ table.Identifier, _ []table.Requirement, updates []table.Update,
) (table.Metadata, string, error) {
	s, err := c.tb.Change(ctx, c.base, updates)
	if err != nil {
		return nil, "", err
	}
	return s.Metadata(), s.MetadataLocation(), nil
}

// UncheckedTransaction begins an engine's change that bypasses korvet's catalog.
func UncheckedTransaction(tb *tables.Table, s *tables.State) *table.Transaction {
	fs := func(ctx context.Context) (iceio.IO, error) { return fileio.New(ctx, tb.Chain.Store), nil }
	return table.New(tableName, s.Metadata(), s.MetadataLocation(), fs, uncheckedCatalog{tb, s}).NewTransaction()
}

// EntryOf builds the manifest entry of an uploaded file.
func EntryOf(t *testing.T, tb *tables.Table, a manifest.Added) iceberg.DataFile {
	t.Helper()
	d, err := manifest.NewDataFile(&a, State(t, tb).Metadata())
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// CommitAsEngine makes an engine's commit.
func CommitAsEngine(t *testing.T, tb *tables.Table, change func(*table.Transaction) error) error {
	t.Helper()
	tx := NewEngine(t, tb).NewTransaction()
	if err := change(tx); err != nil {
		t.Fatalf("the engine refuses by itself: %v", err)
	}
	_, err := tx.Commit(t.Context())
	return err
}

// EntriesOf returns the manifest entries of data files.
func EntriesOf(files []manifest.File) []iceberg.DataFile {
	list := make([]iceberg.DataFile, len(files))
	for i, f := range files {
		list[i] = f.Entry
	}
	return list
}

// Staged is an engine's commit that is ready to be sent, any number of times.
type Staged struct {
	t            *testing.T
	tb           *tables.Table
	requirements []table.Requirement
	Updates      []table.Update
}

// Stage makes changes in an engine's transaction on the newest state, and returns its commit unsent.
func Stage(t *testing.T, tb *tables.Table, changes ...func(*table.Transaction) error) Staged {
	t.Helper()
	tx := NewEngine(t, tb).NewTransaction()
	for _, change := range changes {
		RequireOK(t, change(tx))
	}
	c, err := tx.TableCommit()
	RequireOK(t, err)
	return Staged{t, tb, c.Requirements, c.Updates}
}

// Send sends the commit to korvet's catalog, and returns the outcome.
func (s Staged) Send() error {
	catalog := engineCatalog{s.t, s.tb, validate.NewTurns(64 << 20)}
	_, _, err := catalog.CommitTable(s.t.Context(), nil, s.requirements, s.Updates)
	return err
}

// PositionDeletes returns an engine's change that deletes rows of a data file by their positions.
func PositionDeletes(
	t *testing.T, tb *tables.Table, f manifest.File, positions ...int64,
) func(*table.Transaction) error {
	return func(tx *table.Transaction) error {
		d := DeletesFile(t, tb, f.Partition, f.Location, positions...)
		return tx.NewRowDelta(nil).AddDeletes(d).Commit(t.Context())
	}
}

// AddFile returns an engine's change that appends an uploaded file.
func AddFile(t *testing.T, tb *tables.Table, a manifest.Added) func(*table.Transaction) error {
	return func(tx *table.Transaction) error {
		return tx.AddDataFiles(t.Context(), []iceberg.DataFile{EntryOf(t, tb, a)}, nil)
	}
}

// Overwrite returns an engine's change that replaces files and declares the operation of an INSERT OVERWRITE.
func Overwrite(
	tb *tables.Table, t *testing.T, of []manifest.File, by ...manifest.Added,
) func(*table.Transaction) error {
	return func(tx *table.Transaction) error {
		var add []iceberg.DataFile
		for i := range by {
			add = append(add, EntryOf(t, tb, by[i]))
		}
		return tx.ReplaceDataFilesWithDataFiles(t.Context(), EntriesOf(of), add, nil)
	}
}
