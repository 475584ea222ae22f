package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestTheRecoveryFileIsSetUnderBothItsNames(t *testing.T) {
	key := strings.Repeat("k", minRecoveryKey)
	dir := t.TempDir()
	write := func(name, content string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	keyFile := write("key", key)

	for _, name := range []string{"backup", "recovery-file"} {
		group := "korvet.storage.remote." + name
		variable := envName(group)
		flags, _ := SplitFlags([]string{
			"--" + group + ".enabled", "--" + group + ".enabled=false", "--" + group + ".interval", "7s", "--" + group + ".encryption-key=" + key,
		})

		for _, sources := range []Sources{
			{File: write("korvet.yml", group+": {enabled: false, interval: 7s, encryption-key-file: "+keyFile+"}")},
			{NoFile: true, Env: []string{variable + "_ENABLED=false", variable + "_INTERVAL=7s", variable + "_ENCRYPTION_KEY_FILE=" + keyFile}},
			{NoFile: true, Env: []string{"KORVET_STORAGE_REMOTE_RECOVERY_FILE_INTERVAL=9s"}, Flags: flags},
		} {
			c, _, err := Load(sources)
			if err != nil {
				t.Fatalf("%+v: %v", sources, err)
			}
			if got := c.Storage.Remote.RecoveryFile; got != (RecoveryFile{Interval: 7 * time.Second, Key: key}) {
				t.Errorf("%+v gives %+v", sources, got)
			}
		}
	}
}
