package catalog

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/query/install"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/util/testhome"
	"github.com/korvet-io/korvet/test/harness"
)

func TestMain(m *testing.M) { os.Exit(testhome.Run(m)) }

var session = Session{
	Database: "korvet", User: "ann", Schema: "public", ProcessID: 7,
	Settings: map[string]string{"server_version": "15.0", "timezone": "UTC"},
}

// source gives all its tables the same columns, and cannot read the table broken.
type source struct {
	names []string

	mu     sync.Mutex
	loaded []string
}

func newSource() *source { return &source{names: []string{"trips", "city", "tri_ps", "broken"}} }

func (s *source) TableNames(context.Context) ([]string, error) {
	return s.names, nil
}

func (s *source) TableSchema(_ context.Context, name string, isLive bool) (*iceberg.Schema, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.loaded = append(s.loaded, map[bool]string{false: "copied."}[isLive]+name)
	if name == "broken" {
		return nil, errors.New("no store")
	}

	texts := &iceberg.ListType{ElementID: 10, Element: iceberg.PrimitiveTypes.String}
	return iceberg.NewSchema(0,
		iceberg.NestedField{ID: 1, Name: "id", Type: iceberg.PrimitiveTypes.Int64},
		iceberg.NestedField{ID: 2, Name: "Fare's", Type: iceberg.DecimalTypeOf(10, 2)},
		iceberg.NestedField{ID: 3, Name: "stops", Type: texts},
		iceberg.NestedField{ID: 4, Name: "legs", Type: &iceberg.ListType{ElementID: 11, Element: &iceberg.StructType{}}},
	), nil
}

func (s *source) loadedTables() string {
	return strings.Join(slices.Sorted(slices.Values(s.loaded)), " ")
}

func rewritten(query string) (string, error) {
	edits, err := Rewrite(sqltext.Lex(query))
	return sqltext.Edited{Text: query}.Apply(edits).Text, err
}

// shell returns what DuckDB prints for some statements, including its errors.
func shell(t *testing.T, statements string) string {
	t.Helper()
	duckdb, err := install.Find(harness.InstalledDuckDB(t))
	if err != nil {
		t.Fatal(err)
	}

	cmd := exec.CommandContext(t.Context(), duckdb.Program, "-init", os.DevNull, "-list", "-noheader")
	cmd.Stdin = strings.NewReader(statements)
	out, _ := cmd.CombinedOutput() // The output has the error.
	return strings.TrimSpace(string(out))
}

// answer returns a query's rows, separated by spaces, or its error.
func answer(t *testing.T, session Session, query string) string {
	t.Helper()
	text, err := rewritten(query)
	if err != nil {
		return err.Error()
	}
	values, err := New(newSource()).Variables(t.Context(), session, sqltext.Lex(query), nil)
	if err != nil {
		return err.Error()
	}

	statements := Setup()
	for name, value := range values {
		statements += fmt.Sprintf("SET VARIABLE %s = %s;", sqltext.Identifier(name), sqltext.Literal(value))
	}
	return strings.ReplaceAll(shell(t, statements+"\nFROM query("+sqltext.Literal(text)+");"), "\n", " ")
}
