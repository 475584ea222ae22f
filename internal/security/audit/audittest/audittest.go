// Package audittest reads audit logs in tests.
package audittest

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/security/audit"
)

// Recorder is a log in a temporary file.
type Recorder struct {
	*audit.Log
	t     testing.TB
	path  string
	taken int
}

// NoObserver is an audit.Observer that counts nothing.
type NoObserver struct{}

// EntryOmitted does nothing.
func (NoObserver) EntryOmitted(string) {}

// FileFailed does nothing.
func (NoObserver) FileFailed() {}

// New returns a recorder, which is closed when the test ends.
func New(t testing.TB, now func() time.Time) *Recorder {
	t.Helper()
	path := filepath.Join(t.TempDir(), "audit.log")
	log, err := audit.Open(audit.Options{File: path, Main: slog.New(slog.DiscardHandler), Observer: NoObserver{}, Now: now})
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(log.Close)
	return &Recorder{Log: log, t: t, path: path}
}

// Take returns the summaries of the entries since the last call, apart from gaps, which a timer writes.
func (r *Recorder) Take() (summaries []string) {
	r.t.Helper()
	entries := Read(r.t, r.path)
	for _, e := range entries[r.taken:] {
		if e.Kind != audit.Gap {
			summaries = append(summaries, Summary(e))
		}
	}

	r.taken = len(entries)
	return summaries
}

// Expect fails the test unless Take returns these summaries.
func (r *Recorder) Expect(want ...string) {
	r.t.Helper()
	if got := r.Take(); !slices.Equal(got, want) {
		r.t.Errorf("the audit log has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// Read returns the entries of a file's complete lines.
func Read(t testing.TB, path string) (entries []audit.Entry) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	for line := range strings.Lines(string(text)) {
		if !strings.HasSuffix(line, "\n") {
			break
		}
		var e audit.Entry
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		entries = append(entries, e)
	}
	return entries
}

// Summary returns "user address route: action type object: outcome reason details", without the empty parts.
func Summary(e audit.Entry) string {
	result := []string{string(e.Outcome), e.Reason}
	for _, name := range slices.Sorted(maps.Keys(e.Details)) {
		result = append(result, name+"="+e.Details[name])
	}
	if len(e.Tables) > 0 {
		result = append(result, "tables="+strings.Join(e.Tables, ","))
	}
	return fmt.Sprintf("%s: %s: %s", join(e.User, e.Address, e.Route), join(e.Action, e.ObjectType, e.Object), join(result...))
}

func join(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), " ")
}
