package cli

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestInitAsksInATerminal(t *testing.T) {
	t.Parallel()
	h := newHome(t)
	ours, theirs := openTerminal(t, 200, 40)
	screen := &output{}
	go func() { _, _ = io.Copy(screen, ours) }()

	cmd := h.command("init", "--no-download")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = theirs, theirs, theirs
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill() }) // It has ended unless the test fails.

	for _, step := range [][2]string{
		{"What do you want to set up? [laptop]", "cluster"},
		{"names of the three machines?", "a b"},
		{"not 2", "a b c"},
		{"your own TLS certificate", ""},
		{"URL of the bucket: [none]", "file:///shared/korvet"},
		{"How long should tables keep rows? [forever]", "365d"},
	} {
		eventually(t, step[0], screen, func() bool { return strings.Contains(screen.String(), step[0]) })
		if _, err := ours.WriteString(step[1] + "\n"); err != nil {
			t.Fatal(err)
		}
	}
	if err := cmd.Wait(); err != nil {
		t.Fatalf("%v: %s", err, screen)
	}

	settings, err := os.ReadFile(filepath.Join(h.dir, "c", "korvet.yml"))
	for _, want := range []string{"broker.id: 2", "path: file:///shared/korvet", "  table-retention-time: 365d"} {
		if !strings.Contains(string(settings), want) {
			t.Errorf("the settings lack %q (%v):\n%s", want, err, settings)
		}
	}
}
