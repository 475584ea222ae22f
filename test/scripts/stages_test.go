package scripts

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestAContinuedRunRepeatsOnlyWhatHasNotPassedOnThisTree(t *testing.T) {
	stages, err := filepath.Abs("../../scripts/stages.sh")
	if err != nil {
		t.Fatal(err)
	}
	checkout := t.TempDir()
	shell := func(script string) (string, error) {
		cmd := exec.Command("bash", "-euo", "pipefail", "-c", script)
		cmd.Dir = checkout
		cmd.Env = append(os.Environ(), "STAGES="+stages)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	out, err := shell(`git init -q && echo .cache >.gitignore && echo one >tracked && git add . &&
		git -c user.name=test -c user.email=test@example.com commit -qm first`)
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	for _, step := range []struct {
		change, begin string
		repeats       bool
	}{
		{"true", "full false", true},
		{"true", "full true", false},
		{"true", "full false", true},
		{"true", "first true", true},
		{"echo two >tracked", "first true", true},
		{"echo one >new", "first true", true},
		{"true", "first true", false},
		{"echo two >new", "first true", true},
	} {
		out, err := shell(step.change + `; source "$STAGES"; begin_results ` + step.begin +
			`; required one echo ran one; required two sh -c 'echo ran two; false'; report`)

		if err == nil || !strings.Contains(out, "ran two") || strings.Contains(out, "ran one") != step.repeats {
			t.Errorf("%+v: error %v, want the second stage's failure:\n%s", step, err, out)
		}
	}
}
