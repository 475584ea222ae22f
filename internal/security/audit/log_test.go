package audit_test

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/security/audit/audittest"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// rig is a log whose clock stands still, with a main log at the level ERROR.
type rig struct {
	*audit.Log
	main                  strings.Builder
	omitted, fileFailures int
}

func (r *rig) EntryOmitted(string) { r.omitted++ }
func (r *rig) FileFailed()         { r.fileFailures++ }

func open(t *testing.T, path string) *rig {
	r := &rig{}
	now := time.Now()
	main := slog.New(slog.NewTextHandler(&r.main, &slog.HandlerOptions{Level: slog.LevelError}))

	var err error
	r.Log, err = audit.Open(audit.Options{File: path, Main: main, Observer: r, Now: func() time.Time { return now }})
	check(t, err)
	t.Cleanup(r.Close)
	return r
}

func deletion(topic string) audit.Entry {
	return audit.Entry{User: "ann", Address: "10.0.0.1", Route: "DeleteTopics"}.Changed("delete", "topic", topic)
}

func expectObjects(t *testing.T, path string, want ...string) {
	t.Helper()
	var got []string
	for _, e := range audittest.Read(t, path) {
		got = append(got, e.Object)
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s has %q, want %q", path, got, want)
	}
}

func TestMainLogGetsEntriesWhateverItsLevel(t *testing.T) {
	r := open(t, "")
	r.Record(deletion("a\nlevel=ERROR").With("topic_id", "7"))

	const want = ` msg=audit audit=change user=ann address=10.0.0.1 route=DeleteTopics action=delete object_type=topic ` +
		`object="a\nlevel=ERROR" outcome=ok details.topic_id=7` + "\n"
	if got := r.main.String(); !strings.HasSuffix(got, want) {
		t.Errorf("got %s", got)
	}
}

func TestFileIsPrivateAndFollowsRotations(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.log")
	r := open(t, path)
	r.Record(deletion("a"))
	check(t, os.Rename(path, path+".1"))
	r.Record(deletion("b"))
	expectObjects(t, path+".1", "a")
	expectObjects(t, path, "b")

	check(t, os.Truncate(path, 0))
	r.Record(deletion("c"))
	open(t, path).Record(deletion("d"))
	expectObjects(t, path, "c", "d")

	info, err := os.Stat(path)
	check(t, err)
	if info.Mode().Perm() != 0o600 || r.main.Len() > 0 {
		t.Errorf("the mode is %v, and the main log has %q", info.Mode(), r.main.String())
	}
}

func TestEntriesGoToTheMainLogWhileTheFileFails(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "logs")
	path := filepath.Join(dir, "audit.log")
	if _, err := audit.Open(audit.Options{File: path}); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("opened a file without a directory: %v", err)
	}

	check(t, os.Mkdir(dir, 0o700))
	r := open(t, path)
	check(t, os.RemoveAll(dir))
	r.Record(deletion("a"))
	r.Record(deletion("b"))
	check(t, os.Mkdir(dir, 0o700))
	r.Record(deletion("c"))

	expectObjects(t, path, "c")
	main := r.main.String()
	if strings.Count(main, "msg=audit") != 2 || strings.Count(main, "cannot write the audit file") != 1 || r.fileFailures != 2 {
		t.Errorf("%d failures:\n%s", r.fileFailures, main)
	}
}

func TestFloodIsCountedAndHidesNoOtherKind(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.log")
	r := open(t, path)
	for i := range 1500 {
		name := strconv.Itoa(i)
		r.Record(audit.Entry{Kind: audit.Login, User: name, Outcome: audit.Denied})
		r.Record(deletion(name).Refused("denied"))
		r.Record(deletion(name).FailedWith("UNKNOWN_TOPIC_OR_PARTITION"))
		r.Record(deletion(name))
	}
	r.Close()

	counts := map[string]int{}
	for _, e := range audittest.Read(t, path) {
		counts[string(e.Kind)+" "+string(e.Outcome)]++
		omitted, _ := strconv.Atoi(e.Details["omitted"])
		counts["omitted "+e.Details["kind"]] += omitted
	}
	for name, want := range map[string]int{
		"change ok": 1500, "change failed": 1000, "login denied": 100, "refusal denied": 100,
		"omitted change": 500, "omitted login": 1400, "omitted refusal": 1400,
	} {
		if counts[name] != want {
			t.Errorf("%s: %d, want %d", name, counts[name], want)
		}
	}
	if r.omitted != 3300 {
		t.Errorf("the metric has %d", r.omitted)
	}
}

func TestSecretsAreMaskedAndEntriesAreBounded(t *testing.T) {
	e := deletion(strings.Repeat("é", 5000)).With("a.password", "hunter2").With("b", "redis://ann:hunter2@host").
		With("c", "redis://ann:"+strings.Repeat("hunter2", 5000)+"@host")
	for i := range 100 {
		e = e.With("d"+strconv.Itoa(i), strings.Repeat("x", 5000))
	}

	line := e.String()
	if strings.Contains(line, "hunter2") || len(line) > 20<<10 || !strings.Contains(line, `"details_omitted":"true"`) {
		t.Errorf("%d bytes: %.2000s", len(line), line)
	}
}

func TestCommandAppendsOnlyToAnExistingFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.log")
	if err := audit.AppendTo(path, deletion("a")); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("got %v", err)
	}

	open(t, path).Record(deletion("b"))
	check(t, audit.AppendTo(path, deletion("c")))
	expectObjects(t, path, "b", "c")
}
