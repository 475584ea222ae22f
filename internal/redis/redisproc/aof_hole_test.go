package redisproc

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// appendTo adds text to a file.
func appendTo(t *testing.T, path, text string) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	must(t, err)
	defer f.Close()
	_, err = f.WriteString(text)
	must(t, err)
}

// lastCommandFile returns the file to which a server appends.
func lastCommandFile(t *testing.T, dir string) string {
	paths, err := commandFiles(dir)
	must(t, err)
	last := paths[len(paths)-1]
	if filepath.Base(last) == singleAOF {
		t.Skip("Redis 6.2 leaves no holes")
	}
	return last
}

func TestServerLoadsTheWritesBehindHolesOfAnySize(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	start(t, dir).Stop(context.Background())
	path := lastCommandFile(t, dir)
	appendTo(t, path, firstCommand+"$1\r\n0\r\n")

	lengths := []int{1, 2, 3, 40, 63, 64, 5000, echoBytes + 1}
	for _, length := range lengths {
		appendTo(t, filepath.Join(dir, logFile),
			fmt.Sprintf("# Short write while writing to the AOF file: (nwritten=%d, expected=99999999)\n", length))
		appendTo(t, path, zeros(length)+command("MULTI")+command("INCR", "n")+command("EXEC"))
		must(t, repairAOF(dir, discard))
	}

	if n := do(t, start(t, dir), "GET", "n"); n != fmt.Sprint(len(lengths)) {
		t.Errorf("%s of %d writes were loaded", n, len(lengths))
	}
	if reports := append(UnconfirmedHoles(dir), DamagedEnds(dir)...); len(reports) > 0 {
		t.Errorf("reported %q", reports)
	}
}

func TestHolesAreReportedUnlessKnownToBeHarmless(t *testing.T) {
	for name, c := range map[string]struct {
		files       []string
		holes, ends int
	}{
		"a small one":              {files: []string{intact + zeros(40) + set}, holes: 1},
		"up to the end of a block": {files: []string{intact + zeros(3*pageBytes-len(intact)) + set}, holes: 1},
		"one in each file":         {files: []string{intact + zeros(9) + set, intact + zeros(9) + set}, holes: 2},
		"before a damaged end":     {files: []string{intact + zeros(40) + set + set[:20]}, holes: 1, ends: 1},
		"before the first command": {files: []string{zeros(pageBytes) + intact}},
	} {
		dir := t.TempDir()
		paths := writeAOF(t, dir, c.files...)
		for range 2 { // The second run finds nothing more.
			must(t, repairAOF(dir, discard))
		}

		if len(UnconfirmedHoles(dir)) != c.holes || len(DamagedEnds(dir)) != c.ends {
			t.Errorf("%s: reported %q and %q", name, UnconfirmedHoles(dir), DamagedEnds(dir))
		}
		for i, path := range paths {
			if strings.Count(read(t, path), set) != strings.Count(c.files[i], set) {
				t.Errorf("%s: file %d has lost commands", name, i)
			}
		}
	}
}

func TestZerosThatReplacedWritesAreRefused(t *testing.T) {
	page := intact + annotation(int64(pageBytes-len(intact)))
	for name, c := range map[string]struct{ kept, damaged string }{
		"a second hole":          {intact + zeros(40) + set, zeros(80) + set},
		"a whole page":           {page, zeros(pageBytes) + set},
		"the first command":      {"", zeros(23) + set},
		"the end of a command":   {intact, set[:20] + zeros(40) + set},
		"the start of a command": {intact, zeros(20) + set[20:] + set},
		"within a transaction":   {intact, command("MULTI") + zeros(40) + set + command("EXEC")},
		"a transaction's start":  {intact, zeros(40) + set + command("EXEC")},
	} {
		dir := t.TempDir()
		path := writeAOF(t, dir, c.kept+c.damaged)[0]
		err := repairAOF(dir, discard)
		if cure := fmt.Sprintf("truncate -s %d ", len(c.kept)); !strings.Contains(fmt.Sprint(err), cure) {
			t.Errorf("%s: %v, want %s", name, err, cure)
		}
		if read(t, path) != c.kept+c.damaged || UnconfirmedHoles(dir) != nil {
			t.Errorf("%s: files were changed", name)
		}
	}
}

func TestRewritesAreRepeatedUntilOneCoversTheLastWriteError(t *testing.T) {
	const (
		recovered = "# AOF write error looks solved, Redis can write again.\n"
		finished  = "* Background AOF rewrite finished successfully\n"
		tooLarge  = 1 << 62
	)
	w := newTestWatch(t.TempDir(), 1<<30)
	now := time.Unix(0, 0)
	for _, step := range []struct {
		name, logged string
		after        time.Duration
		memory       int64
		want         bool
	}{
		{name: "an error of an earlier run", logged: recovered + "# Server initialized\n"},
		{name: "half a line", logged: recovered[:20]},
		{name: "a recovery without room", logged: recovered[20:], memory: tooLarge, want: true},
		{name: "the pause after a failure", after: sizeCheckInterval},
		{name: "still no room", after: firstRetryPause, memory: tooLarge},
		{name: "room", after: firstRetryPause, want: true},
		{name: "a longer pause", after: firstRetryPause},
		{name: "its end", after: firstRetryPause, want: true},
		{name: "an error during the rewrite", logged: recovered + finished, want: true},
		{name: "success", logged: finished, after: firstRetryPause},
	} {
		appendTo(t, filepath.Join(w.dir, logFile), step.logged)
		now = now.Add(step.after)
		started := false
		w.send = func(_ context.Context, command ...string) (string, error) {
			started = started || command[0] == "BGREWRITEAOF"
			return fmt.Sprintf("\r\naof_enabled:1\r\naof_last_write_status:ok\r\naof_last_bgrewrite_status:ok\r\n"+
				"used_memory:%[1]d\r\naof_current_size:%[1]d\r\n", step.memory), nil
		}

		must(t, w.readLog())
		err := w.check(t.Context(), now)
		if err != nil || started != step.want {
			t.Errorf("%s: started %v, error %v", step.name, started, err)
		}
	}
}

func FuzzRepairAOF(f *testing.F) {
	f.Add(intact, uint16(1), set)
	f.Add(intact, uint16(2), "#TS:2\r\n"+set)
	f.Add(intact, uint16(700), set+set[:9])
	f.Fuzz(func(t *testing.T, before string, length uint16, after string) {
		content := intact + before + zeros(int(length)) + after
		dir := t.TempDir()
		path := writeAOF(t, dir, content)[0]
		refusal := repairAOF(dir, discard)

		repaired := read(t, path)
		end, _, err := scanCommands(strings.NewReader(repaired))
		must(t, err)
		if refusal != nil && repaired != content {
			t.Errorf("a refused file became %q", repaired)
		}
		if refusal == nil && end != int64(len(repaired)) {
			t.Errorf("only %d bytes of %q are intact", end, repaired)
		}
	})
}
