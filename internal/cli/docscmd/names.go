package docscmd

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/manual"
)

// selection is a page, or one of its sections.
type selection struct {
	page   *manual.Page
	anchor string
	source []byte
}

// find returns what a name such as guides/backup#every-night selects. Its error says what to ask for instead.
func find(m *manual.Manual, name string) (selection, error) {
	pageName, anchor, _ := strings.Cut(name, "#")
	page := m.Find(pageName)
	if page == nil {
		return selection{}, unknownPage(m, pageName)
	}

	source, found := page.Section(anchor)
	if !found {
		return selection{}, unknownSection(page, anchor)
	}
	return selection{page: page, anchor: anchor, source: source}, nil
}

func unknownPage(m *manual.Manual, name string) error {
	var names []string
	for _, page := range m.Suggest(name) {
		names = append(names, page.Name)
	}

	if len(names) == 0 {
		return fmt.Errorf("the manual has no page %q: list the pages with 'korvet docs', or use --search", name)
	}
	return fmt.Errorf("%q is not the name of one page; did you mean %s?", name, strings.Join(names, " or "))
}

func unknownSection(page *manual.Page, anchor string) error {
	var ids []string
	for _, section := range page.Sections {
		ids = append(ids, section.ID)
	}
	return fmt.Errorf("%s has no section %q; it has %s", page.File, anchor, strings.Join(ids, ", "))
}

// completeName offers the full names of pages, the short names that begin with what was typed, and after a # the
// sections of the page.
func completeName(_ *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	m, err := manual.Builtin()
	if err != nil || len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}

	var names []string
	pageName, _, wantsSection := strings.Cut(typed, "#")
	if page := m.Find(pageName); page != nil && wantsSection {
		for _, section := range page.Sections {
			names = append(names, pageName+"#"+section.ID)
		}
	}

	for _, page := range m.Pages {
		names = append(names, page.Name)
		if short := path.Base(page.Name); typed != "" && short != page.Name && m.Find(short) == page {
			names = append(names, short)
		}
	}

	names = slices.DeleteFunc(names, func(name string) bool { return name == "" || !strings.HasPrefix(name, typed) })
	return names, cobra.ShellCompDirectiveNoFileComp
}
