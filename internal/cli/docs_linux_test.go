package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestDocsGivesThePagerTextOfTheTerminalsWidth(t *testing.T) {
	const width = 70
	_, terminal := openTerminal(t, width, 40)
	paged := filepath.Join(t.TempDir(), "paged")
	vars := []string{"PAGER=cat >" + paged, "PATH=" + os.Getenv("PATH")}

	var stderr output
	if code := Run([]string{"docs", "settings#how-to-set-them"}, vars, nil, terminal, &stderr); code != exitOK {
		t.Fatalf("exit code %d: %s", code, &stderr)
	}

	text, err := os.ReadFile(paged)
	if err != nil || !strings.HasPrefix(string(text), "How to set them\n---") {
		t.Fatalf("%v: %s", err, text)
	}
	for line := range strings.SplitSeq(string(text), "\n") {
		if len([]rune(line)) > width {
			t.Errorf("this line is too long: %s", line)
		}
	}
}
