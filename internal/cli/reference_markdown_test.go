package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/korvet-io/korvet/internal/cli/connection"
)

var (
	// codeInHelp matches a command or value in quotes, or else a word without the punctuation around it.
	codeInHelp = regexp.MustCompile(`\B'[^']+'\B|%h\{[^}]*\}|[^\s(]*[^\s.,;:)]`)
	// looksLikeCode matches flags, settings, variables, paths, URLs, and words with characters that are Markdown's own.
	looksLikeCode = regexp.MustCompile(`^(--?[a-z]|korvet\.|[$%~/])|://|[_*<>\[\]\\#=|]`)
	docsCommand   = regexp.MustCompile(`^'korvet docs ([a-z][\w/-]*)(#[\w-]+)?'$`)
)

// prose turns a help's plain text into one line of Markdown.
func prose(text string) string {
	return codeInHelp.ReplaceAllStringFunc(strings.Join(strings.Fields(text), " "), func(word string) string {
		page := docsCommand.FindStringSubmatch(word)
		switch {
		case page != nil:
			return fmt.Sprintf("[%s](../../%[1]s.md%s)", page[1], page[2])
		case strings.HasPrefix(word, "'") && strings.HasSuffix(word, "'"):
			return "`" + strings.Trim(word, "'") + "`"
		case looksLikeCode.MatchString(word):
			return "`" + word + "`"
		}
		return word
	})
}

// paragraphs turns a description into blocks of Markdown. Indented lines keep their layout.
func paragraphs(text string) []string {
	text = strings.ReplaceAll(text, "#### ", "") // cobra's own texts have such headings
	var blocks []string
	for _, block := range regexp.MustCompile(`(?m)(^[ \t].*\n)+|(^\S.*\n)+`).FindAllString(text+"\n", -1) {
		if strings.TrimLeft(block, " \t") == block {
			blocks = append(blocks, prose(block)+"\n")
		} else {
			blocks = append(blocks, fenced("text", regexp.MustCompile(`(?m)^(  |\t)`).ReplaceAllString(block, "")))
		}
	}
	return blocks
}

func fenced(language, code string) string {
	return "```" + language + "\n" + strings.TrimRight(code, "\n") + "\n```\n"
}

func listFlags(set *pflag.FlagSet) (flags []*pflag.Flag) {
	set.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			flags = append(flags, f)
		}
	})
	return flags
}

func connectionFlags() []*pflag.Flag {
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	new(connection.Flags).Define(set)
	return listFlags(set)
}

// ownFlags leaves out the connection flags if a command has all of them, with their usual meaning.
func ownFlags(cmd *cobra.Command) (flags []*pflag.Flag, connects bool) {
	all, shared := listFlags(cmd.Flags()), connectionFlags()
	own := slices.DeleteFunc(slices.Clone(all), func(f *pflag.Flag) bool {
		return slices.ContainsFunc(shared, func(s *pflag.Flag) bool { return s.Name == f.Name && s.Usage == f.Usage })
	})

	if len(all)-len(own) < len(shared) {
		return all, false
	}
	return own, true
}

func flagTable(flags []*pflag.Flag) string {
	table := "| Flag | Meaning |\n|---|---|\n"
	for _, f := range flags {
		placeholder, meaning := pflag.UnquoteUsage(f)
		name := "`" + strings.TrimSpace("--"+f.Name+" "+placeholder) + "`"
		if f.Shorthand != "" {
			name += ", `-" + f.Shorthand + "`"
		}

		meaning = prose(meaning)
		if !slices.Contains([]string{"", "0", "0s", "false", "[]"}, f.DefValue) {
			meaning += " (default `" + f.DefValue + "`)"
		}

		escape := strings.NewReplacer("|", `\|`).Replace
		table += "| " + escape(name) + " | " + escape(meaning) + " |\n"
	}
	return table
}

func TestHelpBecomesMarkdown(t *testing.T) {
	for help, want := range map[string]string{
		"A broker's --config, or\nthe user's korvet.* (see -b).": "A broker's `--config`, or the user's `korvet.*` (see `-b`).",
		"Run 'korvet init' with <file>.":                         "Run `korvet init` with `<file>`.",
		"See 'korvet docs guides/backup#every-night'.":           "See [guides/backup](../../guides/backup.md#every-night).",
	} {
		if got := prose(help); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
