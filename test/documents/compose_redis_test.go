package documents

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"go.yaml.in/yaml/v3"
)

// composeRedis runs the compose file's Redis service in a directory, and returns the command that it would hand to the
// image's own entrypoint.
func composeRedis(t *testing.T, dir string) string {
	var compose struct {
		Services map[string]struct {
			Entrypoint []string
			Command    string
		}
	}
	text := strings.NewReplacer("$$", "$", "docker-entrypoint.sh", "echo").Replace(read(t, deployDir+"compose.yml"))
	if err := yaml.Unmarshal([]byte(text), &compose); err != nil {
		t.Fatal(err)
	}

	service := compose.Services["redis"]
	args := slices.Concat(service.Entrypoint, strings.Fields(service.Command))
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	return lines[len(lines)-1]
}

func encodeCommands(commands ...string) (encoded string) {
	for _, command := range commands {
		words := strings.Fields(command)
		encoded += fmt.Sprintf("*%d\r\n", len(words))
		for _, word := range words {
			encoded += fmt.Sprintf("$%d\r\n%s\r\n", len(word), word)
		}
	}
	return encoded
}

func TestComposeCutsOnlyATornAppendOffRedissFile(t *testing.T) {
	whole := encodeCommands("SET expired 1 PXAT 1", "MULTI", "SET a 1", "SET b 1", "EXEC")
	begun := encodeCommands("MULTI", "SET a 2")
	for name, c := range map[string]struct{ kept, cut string }{
		"whole":                  {whole, ""},
		"torn within a command":  {whole, begun + "*3\r\n$3\r\nSE"},
		"torn between commands":  {whole, begun},
		"damaged in the middle":  {whole + "damage\r\n" + whole, ""},
		"torn at an older start": {whole + begun + whole, ""},
	} {
		dir := t.TempDir()
		const file = "appendonlydir/appendonly.aof.1.incr.aof"
		err := os.CopyFS(dir, fstest.MapFS{
			file:                                    {Data: []byte(c.kept + c.cut)},
			"appendonlydir/appendonly.aof.manifest": {Data: []byte("file " + filepath.Base(file) + " seq 1 type i\n")},
		})
		if err != nil {
			t.Fatal(err)
		}

		command := composeRedis(t, dir)

		got := read(t, filepath.Join(dir, file))
		if got != c.kept || !strings.Contains(command, "--aof-load-truncated no") {
			t.Errorf("%s: %q starts with the file %q, want %q", name, command, got, c.kept)
		}
	}
}
