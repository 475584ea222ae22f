package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/process"
)

const (
	referenceDir     = "../../docs/reference/commands"
	referenceCommand = "go test ./internal/cli -run CommandReference -update"

	generatedMarker = "<!-- Generated from the help by " + referenceCommand + ". Edit only the notes at the end. -->\n"
	notesMarker     = "<!-- The notes below this line are written by hand, and are kept. -->\n"
)

func TestCommandReferenceMatchesTheHelp(t *testing.T) {
	root := newRoot(&process.Env{})
	pages := map[string]string{"README.md": commandIndex(root)}
	for _, cmd := range visible(root) {
		pages[cmd.Name()+".md"] = commandPage(cmd)
	}

	for name, generated := range pages {
		file := filepath.Join(referenceDir, name)
		got, _ := os.ReadFile(file) // A new command has no page yet.
		_, notes, marked := strings.Cut(string(got), notesMarker)
		want := generated + "\n" + notesMarker + notes

		switch {
		case string(got) == want:
		case len(got) > 0 && !marked:
			t.Errorf("%s has lost the line %q, so its notes cannot be kept", file, notesMarker)
		case !*update:
			t.Errorf("%s is out of date: run %s", file, referenceCommand)
		default:
			if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}

	files, err := os.ReadDir(referenceDir)
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if pages[file.Name()] == "" {
			t.Errorf("%s/%s belongs to no command", referenceDir, file.Name())
		}
	}
}

func visible(parent *cobra.Command) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(parent.Commands()), func(cmd *cobra.Command) bool { return cmd.Hidden })
}

func commandIndex(root *cobra.Command) string {
	blocks := []string{
		"# Commands\n", generatedMarker,
		"These pages have the text of `korvet COMMAND --help`, with further notes. " +
			"[Command-line tools](../cli.md) has what all commands share, such as profiles, values and exit codes.\n",
	}
	for _, group := range root.Groups() {
		table := "| Command | Purpose |\n|---|---|\n"
		for _, cmd := range visible(root) {
			if cmd.GroupID == group.ID {
				table += fmt.Sprintf("| [`%s`](%[1]s.md) | %s |\n", cmd.Name(), prose(cmd.Short))
			}
		}
		blocks = append(blocks, "## "+group.ID+"\n", table)
	}

	blocks = append(blocks, "## Connection flags\n",
		"Every command takes `-h` or `--help`. Those that connect to a broker also take these flags.\n",
		flagTable(connectionFlags()))
	return strings.Join(blocks, "\n")
}

func commandPage(top *cobra.Command) string {
	blocks := slices.Concat([]string{"# " + top.CommandPath() + "\n", generatedMarker}, describe(top))
	for _, sub := range visible(top) {
		blocks = append(blocks, "## "+top.Name()+" "+sub.Name()+"\n")

		if same, _, _ := top.Root().Find([]string{sub.Name()}); same.Short == sub.Short {
			blocks = append(blocks, fmt.Sprintf("The same as [`%s`](%s.md).\n", same.CommandPath(), same.Name()))
		} else {
			blocks = append(blocks, describe(sub)...)
		}
	}
	return strings.Join(blocks, "\n")
}

// describe returns the blocks of Markdown for one command's help.
func describe(cmd *cobra.Command) []string {
	blocks := []string{fenced("text", cmd.UseLine())}
	if strings.TrimSpace(cmd.Long) == "" || strings.HasPrefix(cmd.Long, "\n") { // It has only a shared paragraph.
		blocks = append(blocks, prose(cmd.Short)+".\n")
	}
	blocks = append(blocks, paragraphs(cmd.Long)...)

	if len(cmd.Aliases) > 0 {
		blocks = append(blocks, "Also named `"+strings.Join(cmd.Aliases, "` or `")+"`.\n")
	}
	if cmd.Example != "" {
		blocks = append(blocks, fenced("sh", strings.ReplaceAll("\n"+cmd.Example, "\n  ", "\n")[1:]))
	}

	flags, connects := ownFlags(cmd)
	if len(flags) > 0 {
		blocks = append(blocks, flagTable(flags))
	}
	if connects {
		blocks = append(blocks, "It takes the [connection flags](README.md#connection-flags).\n")
	}
	return blocks
}
