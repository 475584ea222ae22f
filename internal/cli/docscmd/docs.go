// Package docscmd implements korvet docs, which shows the manual that is in the binary.
package docscmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/manual"
	"github.com/korvet-io/korvet/internal/manual/terminal"
	"github.com/korvet-io/korvet/internal/web/docsite"
)

const maxResults = 20

const contentsHint = `
Read a page with 'korvet docs NAME', search with 'korvet docs --search WORDS',
or use a browser with 'korvet docs --open'.
`

type flags struct {
	search, site string
	open         bool
}

// New returns korvet docs.
func New(e *process.Env) *cobra.Command {
	var f flags
	cmd := &cobra.Command{
		Use:   "docs [PAGE[#SECTION]]",
		Short: "Read the manual",
		Long: `Print the manual's contents, a page or a section. The manual is part of korvet, so this needs no broker and no
network. Every broker and worker also serves it at /docs on its HTTP port.

PAGE is a name from the contents, or its last part, in any case. If several names end alike, a guide wins. In a terminal
the text is wrapped and shown by $PAGER, or else by less. In a pipe or a file it is Markdown.`,
		Example: `  korvet docs getting-started
  korvet docs guides/backup#every-night
  korvet docs --search korvet.redis.uri
  korvet docs --search keep rows for a year
  korvet docs --open
  korvet docs --site /var/www/korvet`,
		ValidArgsFunction: completeName,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.validate(cmd, args); err != nil {
				return err
			}

			m, err := manual.Builtin()
			if err != nil {
				return err
			}
			return f.run(cmd.Context(), e, m, strings.Join(args, " "))
		},
	}

	cmd.Flags().StringVar(&f.search, "search", "", "list the sections that best match these `words`")
	cmd.Flags().BoolVar(&f.open, "open", false, "serve the manual on a free port of this machine until Ctrl-C, and open $BROWSER or the default browser")
	cmd.Flags().StringVar(&f.site, "site", "", "write the manual to this `directory` as a static web site")
	return cmd
}

func (f *flags) validate(cmd *cobra.Command, args []string) error {
	searches, writes := cmd.Flags().Changed("search"), cmd.Flags().Changed("site")
	switch {
	case searches && writes, f.open && (searches || writes):
		return usage.Errorf("give only one of --search, --open and --site")
	case searches && strings.TrimSpace(f.search) == "":
		return usage.Errorf("--search needs a word")
	case writes && f.site == "":
		return usage.Errorf("--site needs a directory")
	case writes && len(args) > 0:
		return usage.Errorf("unexpected argument %q: --site writes all pages", args[0])
	case !searches && len(args) > 1:
		return usage.Errorf("unexpected argument %q: give one page, or use --search", args[1])
	}
	return nil
}

// run takes the name of a page as its argument, or with --search the words after the first.
func (f *flags) run(ctx context.Context, e *process.Env, m *manual.Manual, argument string) error {
	switch {
	case f.search != "":
		return search(e, m, strings.TrimSpace(f.search+" "+argument))
	case f.site != "":
		return writeSite(e, m, f.site)
	case argument == "" && !f.open:
		return show(e, terminal.Contents(m)+contentsHint)
	}

	found, err := find(m, argument)
	switch {
	case err != nil:
		return err
	case f.open:
		return serve(ctx, e, m, found)
	case output.IsTerminal(e.RawOut):
		return show(e, terminal.Page(m, found.page, found.source, width(e)))
	}
	return show(e, string(found.source))
}

func search(e *process.Env, m *manual.Manual, query string) error {
	found := m.Search(query)
	if len(found) == 0 {
		return fmt.Errorf("no section of the manual has any word of %q", query)
	}

	text := terminal.Results(found[:min(len(found), maxResults)], width(e))
	if len(found) > maxResults {
		text += fmt.Sprintf("\nThese are the best %d of %d results.\n", maxResults, len(found))
	}
	return show(e, text)
}

func writeSite(e *process.Env, m *manual.Manual, dir string) error {
	if err := docsite.Write(m, dir); err != nil {
		return err
	}

	_, err := fmt.Fprintf(e.Out, "Wrote %s to %s. Begin at index.html.\n", output.Count(len(m.Pages), "page"), dir)
	return err
}
