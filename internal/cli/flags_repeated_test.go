package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestEveryRepeatedFlagKeepsItsValuesOrWarns(t *testing.T) {
	var stderr strings.Builder
	e := &process.Env{Err: &stderr}
	checked := 0
	for queue := newRoot(e).Commands(); len(queue) > 0; queue = append(queue[1:], queue[0].Commands()...) {
		cmd := queue[0]
		if hidesTheRootsHook(cmd) {
			t.Errorf("%s would not warn", cmd.CommandPath())
		}

		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			first, second := twoValues(f)
			e.Args = []string{"--" + f.Name + "=" + first, "--" + f.Name + "=" + second}
			if err := cmd.Flags().Parse(e.Args); err != nil {
				t.Fatalf("%s: %v", cmd.CommandPath(), err)
			}

			stderr.Reset()
			warnOfRepeatedFlags(e, cmd.Flags())
			warned := strings.Contains(stderr.String(), "--"+f.Name+" is given more than once")
			kept := strings.Contains(f.Value.String(), first) && strings.Contains(f.Value.String(), second)
			if warned == kept {
				t.Errorf("%s %s: the value is %s, with the warning %q", cmd.CommandPath(), e.Args, f.Value, &stderr)
			}
			checked++
		})
	}
	if checked < 500 {
		t.Errorf("only %d flags were found", checked)
	}
}

func hidesTheRootsHook(cmd *cobra.Command) bool {
	return cmd.PersistentPreRun != nil || cmd.PersistentPreRunE != nil
}

func twoValues(f *pflag.Flag) (first, second string) {
	switch f.Value.Type() {
	case "bool":
		return "1", "0"
	case "duration":
		return "17s", "23s"
	}
	return "17017", "23023"
}

func TestRepeatedOptions(t *testing.T) {
	t.Parallel()
	s, _ := startShell(t, "--korvet.redis.uri="+redistest.Start(t).URI())
	s.expect("", "topics create words -p 2 --partitions 1 -c retention.ms=1d -c retention.ms=2d", exitOK,
		"--partitions is given more than once", "--config retention.ms is given more than once")
	s.expect("", "config --korvet.broker.id=1 --korvet.broker.id 2", exitOK, "--korvet.broker.id is given more than once")
	s.expect("a\nb\nc\n", "produce words -p 0 -p 0", exitOK, "^produced 3")

	s.prints("consume words -e --search a --search c", "a\nc\n")
	s.prints("consume words -e --filter offset>0 --filter offset<2", "b\n")
	s.prints("consume words -e --search a --search c --filter offset>0", "c\n")

	s.expect("", "topics create wide -p 3", exitOK)
	s.expect("", "groups create readers --topic wide:0 --topic wide:2", exitOK, `wide\s+0\s`, `wide\s+2\s`)
}
