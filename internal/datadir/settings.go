package datadir

import (
	"encoding/json"
	"os"
	"path/filepath"

	"github.com/korvet-io/korvet/internal/config"
)

// settingsFile, in a data directory, lists the settings that its broker was last given, with secrets masked. A backup
// cannot see the broker's flags and variables otherwise.
const settingsFile = "last-settings.json"

func given(values []config.Value) map[string]string {
	texts := map[string]string{}
	for _, v := range values {
		if v.Given() {
			texts[v.Name] = v.Text
		}
	}
	return texts
}

// RecordSettings writes settingsFile.
func RecordSettings(dir string, values []config.Value) {
	content, _ := json.Marshal(given(values))                          // plain data cannot fail to encode
	_ = os.WriteFile(filepath.Join(dir, settingsFile), content, 0o600) // A broker must start on a full disk too.
}

// BrokerSettings returns the settings that a directory's broker was given. A command's own stand in if those are not
// known, or if dir is "".
func BrokerSettings(dir string, own []config.Value) (texts map[string]string) {
	content, err := os.ReadFile(filepath.Join(dir, settingsFile))
	if dir == "" || err != nil || json.Unmarshal(content, &texts) != nil {
		return given(own)
	}
	return texts
}
