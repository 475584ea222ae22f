package repository

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/objstore"
)

func gzipped(text string) []byte {
	var encoded bytes.Buffer
	w := gzip.NewWriter(&encoded)
	_, _ = w.Write([]byte(text))
	_ = w.Close()
	return encoded.Bytes()
}

func manifestWith(part, name string) string {
	const file = `[{"name": %q, "object": "00/000000000000000000000000000000"}]`
	return fmt.Sprintf(`{"format": 1, "redis": `+file+`, "files": `+file+`}`, part, name)
}

func FuzzAManifestLeadsNowhereOutsideItsFolders(f *testing.F) {
	for _, name := range []string{"appendonlydir/a", "../a", "appendonlydir/..", "t/%2e%2e/%2e%2e/a", "t/100%25", "."} {
		f.Add(manifestWith("appendonly.aof", name))
		f.Add(manifestWith(name, "t/a"))
	}

	f.Fuzz(func(t *testing.T, text string) {
		m, err := decodeManifest(gzipped(text))
		if err != nil {
			return
		}
		for _, file := range m.allFiles() {
			if path, _ := objstore.Directory("file:///own/" + file.Name); !strings.HasPrefix(path+"/", "/own/") {
				t.Errorf("%q leads to %s", file.Name, path)
			}
		}
	})
}

// A damaged manifest is replaced by the next backup, which must not happen to that of a later release.
func TestALaterFormatIsNoDamage(t *testing.T) {
	whole := gzipped(manifestWith("appendonly.aof", "t/a"))
	if _, err := decodeManifest(whole); err != nil {
		t.Fatal(err)
	}
	if _, err := decodeManifest(whole[:len(whole)-1]); !errors.Is(err, ErrDamaged) {
		t.Errorf("a manifest that is cut off: %v", err)
	}
	if _, err := decodeManifest(gzipped(`{"format": 3, "files": 1}`)); err == nil || errors.Is(err, ErrDamaged) {
		t.Errorf("a later format: %v", err)
	}
}

func TestIDsRiseAfterTheClockWasSetBack(t *testing.T) {
	w := &Writer{ids: []string{"20270102T235959Z"}}
	if got := w.nextID(time.Unix(0, 0)); got != "20270103T000000Z" {
		t.Errorf("the next id is %s", got)
	}
}

func TestTheSettingsOfAnEarlierReleaseGetTheirCurrentNames(t *testing.T) {
	const settings = `{"settings": {"korvet.storage.remote.backup.interval": "5s"}, `
	m, err := decodeManifest(gzipped(settings + manifestWith("appendonly.aof", "t/a")[1:]))
	must(t, err)
	if len(m.Settings) != 1 || m.Settings["korvet.storage.remote.recovery-file.interval"] != "5s" {
		t.Errorf("the settings are %v", m.Settings)
	}
}
