package redisproc

import "testing"

// Only Redis 7.2 and later would fail.
func TestAServerStartsWithALocaleThatIsNotInstalled(t *testing.T) {
	for _, name := range []string{"LANG", "LC_COLLATE", "LC_ALL"} {
		t.Setenv(name, "xx_XX.UTF-8")
	}

	if got := do(t, start(t, t.TempDir()), "PING"); got != "PONG" {
		t.Errorf("got %q", got)
	}
}
