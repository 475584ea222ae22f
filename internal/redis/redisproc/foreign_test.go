package redisproc

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheFilesOfANewerServerAreNotCalledDamaged(t *testing.T) {
	for writer, header := range map[string]string{
		"Redis 99.0.0":  "REDIS0079\xfa\x09redis-ver\x0699.0.0",
		"Valkey 99.0.0": "VALKEY999\xfa\x0avalkey-ver\x0699.0.0",
	} {
		dir := t.TempDir()
		if err := os.Mkdir(filepath.Join(dir, aofDir), 0o700); err != nil {
			t.Fatal(err)
		}
		const base = "appendonly.aof.1.base.rdb"
		for name, content := range map[string]string{base: header, aofManifest: "file " + base + " seq 1 type b\n"} {
			if err := os.WriteFile(filepath.Join(dir, aofDir, name), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		o := options(dir)
		binary, err := o.Binary(t.Context())
		if err != nil {
			t.Fatal(err)
		}

		p, err := Start(t.Context(), o)
		if err == nil {
			p.Stop(context.Background())
			t.Fatalf("the server has started with the files of %s", writer)
		}

		message := err.Error()
		installed := releaseOf(t.Context(), binary).String()
		namesBoth := strings.Contains(message, "install "+writer) && strings.Contains(message, installed)
		if !namesBoth || strings.Contains(message, "damaged") {
			t.Errorf("the files of %s: %v", writer, err)
		}
		if FindForeignFiles(t.Context(), binary, dir) == nil {
			t.Errorf("the files of %s are not found after the failed start", writer)
		}
	}
}
