package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// AddArgs gives the broker further arguments from its next start on. They override its earlier ones.
func (b *Broker) AddArgs(args ...string) {
	p := b.own("add arguments to")
	p.args = slices.Concat(p.args, args)
}

// MoveArgs returns the arguments of korvet tables move. settings lead to the cluster, and target has the flags that its
// brokers get afterwards.
func MoveArgs(t testing.TB, settings, target []string) []string {
	return slices.Clip(slices.Concat([]string{"tables", "move", "--to-config", SettingsFile(t, target)}, settings))
}

// SettingsFile writes flags to a YAML file, and returns its path.
func SettingsFile(t testing.TB, flags []string) string {
	var text []byte
	for _, flag := range flags {
		name, value, _ := strings.Cut(strings.TrimPrefix(flag, "--"), "=")
		text = fmt.Appendf(text, "%s: %q\n", name, value)
	}

	file := filepath.Join(t.TempDir(), "target.yml")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// MoveTier copies a cluster's tier, stops its brokers and finishes the move. Their next start uses the target.
func MoveTier(t testing.TB, settings, target []string, brokers ...*Broker) {
	t.Helper()
	move := MoveArgs(t, settings, target)
	Command(t, move...)

	for _, b := range brokers {
		b.Stop()
		b.AddArgs(target...)
	}
	t.Log(Command(t, append(move, "--finish")...))
}
