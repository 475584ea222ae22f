package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/config"
)

// shellToken matches a comment, an operator, or a word with its quoted parts.
var shellToken = regexp.MustCompile(`#.*|[|&;<>()\n]|(?:'[^']*'|"[^"]*"|[^\s|&;<>()'"])+`)

// invocations returns the arguments of each korvet command in shell code. Quoted words keep their quotes.
func invocations(code string) [][]string {
	var all [][]string
	var words []string
	for _, token := range shellToken.FindAllString(strings.ReplaceAll(code, "\\\n", "")+"\n", -1) {
		if !strings.ContainsAny(token[:1], "#|&;<>()\n") {
			words = append(words, token)
			continue
		}

		if len(words) > 3 && words[0] == "sudo" && words[1] == "-u" {
			words = words[3:]
		}
		if at := slices.Index(words, "korvet"); at >= 0 {
			all = append(all, words[at+1:])
		}
		words = nil
	}
	return all
}

// parse checks a command line as far as that is possible without running it.
func parse(words []string) (*cobra.Command, error) {
	for i := range words {
		words[i] = strings.Trim(words[i], `'"`)
	}
	_, words = config.SplitFlags(words)

	cmd, args, err := newRoot(&process.Env{}).Find(words)
	if err != nil {
		return nil, err
	}
	if err := cmd.ParseFlags(args); err != nil {
		return nil, err
	}
	return cmd, cmd.ValidateArgs(cmd.Flags().Args())
}

func TestEveryCommandHasAnExampleAndEveryExampleParses(t *testing.T) {
	for _, cmd := range allCommands(newRoot(&process.Env{})) {
		showsItself := false
		for _, words := range invocations(cmd.Example) {
			shown, err := parse(words)
			if err != nil {
				t.Errorf("%s has the example %q: %v", cmd.CommandPath(), words, err)
				continue
			}
			showsItself = showsItself || shown.Name() == cmd.Name()
		}

		if !showsItself && !cmd.HasSubCommands() {
			t.Errorf("%s has no example of its own use", cmd.CommandPath())
		}
	}
}
