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

// writeAppendOnlyFiles writes Redis's files of commands and their manifest below a directory, and returns their paths.
func writeAppendOnlyFiles(t *testing.T, dir string, contents ...string) (paths []string) {
	dir = filepath.Join(dir, "appendonlydir")
	manifest := &fstest.MapFile{}
	files := fstest.MapFS{"appendonly.aof.manifest": manifest}
	for i, content := range contents {
		name := fmt.Sprintf("appendonly.aof.%d.incr.aof", i+1)
		files[name] = &fstest.MapFile{Data: []byte(content)}
		manifest.Data = fmt.Appendf(manifest.Data, "file %s seq %d type i\n", name, i+1)
		paths = append(paths, filepath.Join(dir, name))
	}

	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	return paths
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
	zeros := func(length int) string { return strings.Repeat("\x00", length) }
	for name, c := range map[string]struct{ kept, cut string }{
		"whole":                  {whole, ""},
		"torn within a command":  {whole, begun + "*3\r\n$3\r\nSE"},
		"torn between commands":  {whole, begun},
		"damaged in the middle":  {whole + "damage\r\n" + whole, ""},
		"torn at an older start": {whole + begun + whole, ""},
		"zeros after a command":  {whole, zeros(544)},
		"zeros in a transaction": {whole, begun + zeros(2<<20+4099)},
		"zeros end an argument":  {whole, "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$4\r\nab" + zeros(4)},
		"only zeros":             {"", zeros(4096)},
		"zeros in the middle":    {whole + zeros(4096) + whole, ""},
		"zeros in a whole value": {whole + encodeCommands("SET c "+zeros(4096)), ""},
	} {
		dir := t.TempDir()
		files := writeAppendOnlyFiles(t, dir, c.kept+c.cut)

		command := composeRedis(t, dir)

		got := read(t, files[0])
		if got != c.kept || !strings.Contains(command, "--aof-load-truncated no") {
			t.Errorf("%s: %q starts with the %d bytes %.300q, want %.300q", name, command, len(got), got, c.kept)
		}
	}
}

// During a rewrite Redis has two files of commands. Zeros at the end of the first one have replaced writes that others
// follow, so Redis must go on refusing them.
func TestComposeCutsZerosOnlyOffTheLastFile(t *testing.T) {
	dir := t.TempDir()
	whole := encodeCommands("SET a 1")
	damaged := whole + "\x00\x00\x00"
	files := writeAppendOnlyFiles(t, dir, damaged, damaged)

	composeRedis(t, dir)

	for i, want := range []string{damaged, whole} {
		if got := read(t, files[i]); got != want {
			t.Errorf("file %d is %q, want %q", i, got, want)
		}
	}
}
