package redisproc

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func command(arguments ...string) string {
	text := fmt.Sprintf("*%d\r\n", len(arguments))
	for _, a := range arguments {
		text += fmt.Sprintf("$%d\r\n%s\r\n", len(a), a)
	}
	return text
}

func zeros(n int) string { return strings.Repeat("\x00", n) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	return string(data)
}

// writeAOF writes the files of a directory as Redis 7 names them.
func writeAOF(t *testing.T, dir string, files ...string) (paths []string) {
	must(t, os.Mkdir(filepath.Join(dir, aofDir), 0o700))
	manifest := "file base.rdb seq 1 type b\n"
	for i, content := range files {
		name := fmt.Sprintf("%d.incr.aof", i)
		manifest += fmt.Sprintf("file %s seq %d type i\n", name, i+1)
		paths = append(paths, filepath.Join(dir, aofDir, name))
		must(t, os.WriteFile(paths[i], []byte(content), 0o600))
	}
	must(t, os.WriteFile(filepath.Join(dir, aofDir, aofManifest), []byte(manifest), 0o600))
	return paths
}

var (
	set     = command("SET", "k", "a value")
	intact  = command("SELECT", "0") + "#TS:1\r\n" + command("MULTI") + set + command("exec") + set
	discard = slog.New(slog.DiscardHandler)
)

func TestDamagedEndIsCutOffAndKept(t *testing.T) {
	nested := command("SET", "k", "a record with "+set+set)
	for name, end := range map[string]string{
		"none":                      "",
		"zeros":                     zeros(3 * scanBuffer),
		"a cut command":             set[:20],
		"zeros in the last value":   set[:len(set)-5] + zeros(5),
		"an unfinished MULTI":       command("MULTI") + set + set,
		"a MULTI and a cut command": command("MULTI") + set + set[:11],
		"a MULTI and zeros":         command("MULTI") + set + zeros(100),
		"another file's data":       "\xff\xfe old data\r\n*x\r\n",
		"a record that looks like":  nested[:len(nested)-4] + zeros(50),
	} {
		dir := t.TempDir()
		path := writeAOF(t, dir, set, intact+end)[1]
		must(t, repairAOF(dir, discard))
		kept := ""
		for _, copied := range DamagedEnds(dir) {
			kept += read(t, copied)
		}
		if got := read(t, path); got != intact || kept != end {
			t.Errorf("%s: %d of %d bytes are left, and %d of %d kept", name, len(got), len(intact), len(kept), len(end))
		}
	}
}

func TestDamageThatCommandsFollowIsRefused(t *testing.T) {
	for name, files := range map[string][]string{
		"many zeros":        {intact + zeros(scanBuffer-10) + set},
		"a wrong length":    {intact + strings.Replace(set, "$7", "$4", 1) + set},
		"in an older file":  {intact + set[:9], set},
		"in a transaction ": {intact + command("MULTI") + "?" + set[1:] + command("EXEC")},
	} {
		dir := t.TempDir()
		path := writeAOF(t, dir, files...)[0]
		err := repairAOF(dir, discard)
		if cure := fmt.Sprintf("truncate -s %d '%s'", len(intact), path); err == nil || !strings.Contains(err.Error(), cure) {
			t.Errorf("%s: %v, want %s", name, err, cure)
		}
		if read(t, path) != files[0] || DamagedEnds(dir) != nil {
			t.Errorf("%s: files were changed", name)
		}
	}
}

func TestSingleFileWithASnapshotIsRepaired(t *testing.T) {
	// Redis 6.2 wrote this, for a value that looks like the snapshot's end and the first command.
	const snapshot = "REDIS0009\xfa\tredis-ver\x056.2.6\xfa\nredis-bits\xc0@\xfa\x05ctime\xc2J\x0fAk\xfa\x08used-mem" +
		"\xc2\xf0N\r\x00\xfa\x0caof-preamble\xc0\x00\xfe\x00\xfb\x01\x00\x00\x01k\x11\xff" + firstCommand +
		"\xff\x8a'\xc6[\xa53\xaf\xc7"
	damaged := strings.Replace(snapshot, "used", "USED", 1) + zeros(9)
	for content, want := range map[string]string{
		snapshot: snapshot, snapshot + intact: snapshot + intact, snapshot + intact + zeros(9): snapshot + intact,
		snapshot + zeros(9): snapshot, snapshot + intact + zeros(9) + "\r\n": snapshot + intact, damaged: damaged,
	} {
		path := filepath.Join(t.TempDir(), singleAOF)
		must(t, os.WriteFile(path, []byte(content), 0o600))
		must(t, repairAOF(filepath.Dir(path), discard))
		if got := read(t, path); got != want {
			t.Errorf("%q became %q", content, got)
		}
	}
}

// damageRealAOF has a server write the keys 0 to 9, and zeroes a part of its file from key 7 on.
func damageRealAOF(t *testing.T, length int) (dir string) {
	dir = t.TempDir()
	p := start(t, dir)
	for i := range 10 {
		do(t, p, "SET", fmt.Sprint("key", i), "value")
	}
	p.Stop(context.Background())
	paths, err := commandFiles(dir)
	must(t, err)
	content := []byte(read(t, paths[0]))
	damaged := content[bytes.Index(content, []byte("key7")):]
	clear(damaged[:min(length, len(damaged))])
	must(t, os.WriteFile(paths[0], content, 0o600))
	return dir
}

func TestServerStartsAfterAPowerFailure(t *testing.T) {
	t.Parallel()
	dir := damageRealAOF(t, 1000)
	if keys := do(t, start(t, dir), "DBSIZE"); keys != "7" || len(DamagedEnds(dir)) != 1 {
		t.Errorf("%s keys, and the copies %q", keys, DamagedEnds(dir))
	}
}

func TestTheCureForDamageInTheMiddleWorks(t *testing.T) {
	t.Parallel()
	dir := damageRealAOF(t, 10)
	_, err := Start(t.Context(), options(dir))
	_, cure, found := strings.Cut(fmt.Sprint(err), ", run ")
	if !found {
		t.Fatal(err)
	}
	must(t, exec.Command("sh", "-c", strings.TrimSuffix(cure, ", and start again")).Run())
	if keys := do(t, start(t, dir), "DBSIZE"); keys != "7" {
		t.Errorf("%s keys", keys)
	}
}

func TestDamagedSnapshotIsExplained(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	start(t, dir).Stop(context.Background())
	path := filepath.Join(dir, singleAOF)
	if bases, _ := filepath.Glob(filepath.Join(dir, aofDir, "*.base.*")); len(bases) > 0 {
		path = bases[0]
	}
	must(t, os.WriteFile(path, []byte("REDIS0009"+zeros(3)), 0o600))
	if _, err := Start(t.Context(), options(dir)); !strings.Contains(fmt.Sprint(err), restoreAdvice) {
		t.Error(err)
	}
}

func TestAMemberIsToldToCopyFromTheOthers(t *testing.T) {
	t.Parallel()
	dir := damageRealAOF(t, 10)
	_, err := Start(t.Context(), memberOptions(dir))
	_, cure, found := strings.Cut(fmt.Sprint(err), ", move ")
	if !found || strings.Contains(err.Error(), restoreAdvice) {
		t.Fatal(err)
	}

	path, _, _ := strings.Cut(cure, " away")
	must(t, os.Rename(path, filepath.Join(t.TempDir(), "kept")))
	if keys := do(t, startWith(t, memberOptions(dir)), "DBSIZE"); keys != "0" {
		t.Errorf("%s keys", keys)
	}
}

func FuzzScanCommands(f *testing.F) {
	f.Add(intact + set[:11] + zeros(3))
	f.Fuzz(func(t *testing.T, content string) {
		end, stopped, err := scanCommands(strings.NewReader(content))
		if err != nil || end > stopped || stopped > int64(len(content)) {
			t.Fatalf("intact up to %d, stopped at %d of %d: %v", end, stopped, len(content), err)
		}
		if again, _, _ := scanCommands(strings.NewReader(content[:end])); again != end {
			t.Errorf("only %d of the %d intact bytes are intact by themselves", again, end)
		}
	})
}
