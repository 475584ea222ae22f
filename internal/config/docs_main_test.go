package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// documentMain renders MainSettings with their real defaults.
func documentMain(t *testing.T) string {
	var out strings.Builder
	count := 0
	for _, group := range MainSettings() {
		fmt.Fprintf(&out, "\n### %s\n| setting | default | meaning |\n|---|---|---|\n", group.Title)
		for _, main := range group.Settings {
			i := slices.IndexFunc(settings(), func(row setting) bool { return row.name == main.Name })
			if i < 0 {
				t.Fatalf("there is no setting %s", main.Name)
			}

			fmt.Fprintf(&out, "| `%s` | %s | %s |\n", main.Name, code(settings()[i].def), main.Meaning)
			count++
		}
	}

	if count != 25 {
		t.Errorf("there are %d main settings, and the page says 25: replace one instead of adding one", count)
	}
	return out.String()
}
