package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

func TestEveryNumberAndDurationFlagUsesTheCommonParsers(t *testing.T) {
	number := [2]string{"0100", "100"}
	cases := map[string][2]string{"int": number, "int16": number, "int32": number, "int64": number,
		"int32Slice": {"010, 09", "[10,9]"}, "duration": {"1D", "24h0m0s"}}
	checked := 0
	for queue := []*cobra.Command{newRoot(&process.Env{})}; len(queue) > 0; queue = append(queue[1:], queue[0].Commands()...) {
		queue[0].Flags().VisitAll(func(f *pflag.Flag) {
			if c, ok := cases[f.Value.Type()]; ok {
				checked++
				if err := f.Value.Set(c[0]); err != nil || f.Value.String() != c[1] {
					t.Errorf("%s --%s %s: %s, %v", queue[0].CommandPath(), f.Name, c[0], f.Value, err)
				}
			}
		})
	}
	if checked < 20 {
		t.Errorf("only %d flags were found", checked)
	}
}

func TestTopicConfigsTakeUnits(t *testing.T) {
	for _, c := range [][3]string{
		{"retention.ms", "7D", "604800000"}, {"retention.ms", "-1", "-1"},
		{"flush.ms", "9223372036854775807", "9223372036854775807"},
		{"segment.bytes", "1.5Mi", "1572864"}, {"compression.type", "LZ4", "lz4"},
		{"message.timestamp.type", "CreateTime", "CreateTime"},
		{"retention.ms", "\u200b3\u00a0days ", "259200000"}, {"cleanup.policy", "[Compact; delete]", "compact,delete"},
	} {
		if got, err := topicconfig.ParseSetting(c[0], c[1]); err != nil || got != c[2] {
			t.Errorf("%s=%s: got %s, %v, want %s", c[0], c[1], got, err, c[2])
		}
	}
}

func TestErrorsShowNoPasswordsAndNoControlCharacters(t *testing.T) {
	for _, line := range []string{"version --korvet.redis.password=Sesame", "config redis://u:Sesame@h",
		"config --korvet.\x1b[31m=1"} {
		var out strings.Builder
		if code := Run(strings.Fields(line), nil, nil, &out, &out); code == exitOK ||
			strings.Contains(out.String(), "Sesame") || strings.Contains(out.String(), "\x1b") {
			t.Errorf("%q: exit %d, %q", line, code, &out)
		}
	}
}
