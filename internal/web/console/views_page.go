package console

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
	"github.com/korvet-io/korvet/internal/security/acl"
)

type viewsPageData struct {
	Views  []viewcatalog.Description
	Paging paging
}

func viewsPage(q *request) (*viewsPageData, error) {
	list, err := listViews(q)
	if err != nil {
		return nil, err
	}

	matching := slices.DeleteFunc(list.Views, func(d viewcatalog.Description) bool { return !q.matches(d.Name) })
	page := &viewsPageData{}
	page.Views, page.Paging, err = paginate(q, matching)
	return page, err
}

type viewPageData struct {
	viewcatalog.Description
	Columns   []inspect.Column
	NoColumns string // why those are unknown
	Sources   []viewSource
}

// viewSource is a table or a view that a view uses.
type viewSource struct {
	Name string
	Path string // empty if the caller cannot open its page
}

func viewPage(q *request) (*viewPageData, error) {
	description, err := getView(q)
	if err != nil {
		return nil, err
	}
	set, err := q.Views.Views(q.ctx, viewcatalog.Draft{})
	if err != nil {
		return nil, err
	}

	page := &viewPageData{Description: description}
	for _, name := range description.Uses {
		page.Sources = append(page.Sources, viewSource{name, q.pathOfSource(set, name)})
	}

	if m := description.Materialized; m != nil {
		for _, column := range m.Columns {
			page.Columns = append(page.Columns, inspect.Column{Name: column.Name, Type: column.Type})
		}
		return page, nil
	}

	ctx, cancel := context.WithTimeout(q.ctx, detailTimeout)
	defer cancel()
	page.Columns, err = q.viewColumns(ctx, description.Name)
	page.NoColumns = q.warning(err)
	return page, nil
}

func (q *request) pathOfSource(set views.Set, name string) string {
	if set[name] != nil && q.access.AllowsTopic(name) {
		return "/views/" + name
	}

	for _, t := range q.Metadata.Topics.All() {
		if table, _ := q.Metadata.Tables.TableOf(t.ID); table.Name == name && q.access.Allows(acl.Read, acl.Topic, t.Name) {
			return "/tables/" + t.Name
		}
	}
	return ""
}

// Kind returns the words by which statements name the view.
func (p *viewPageData) Kind() string {
	if p.Materialized != nil {
		return "MATERIALIZED VIEW"
	}
	return "VIEW"
}

// Statement returns the one that replaces the view with itself.
func (p *viewPageData) Statement() string {
	head := "CREATE OR REPLACE " + p.Kind() + " " + sqltext.Name(p.Name)
	if len(p.ColumnNames) > 0 {
		head += " (" + nameList(p.ColumnNames) + ")"
	}
	if m := p.Materialized; m != nil {
		head += " WITH (" + strings.Join(optionsOf(m), ", ") + ")"
	}
	return head + " AS\n" + p.Query
}

// EditPath returns the address of the SQL page with that statement.
func (p *viewPageData) EditPath() string { return "/sql#q=" + url.QueryEscape(p.Statement()) }

// optionsOf returns all options, because a replacement resets those that it leaves out.
func optionsOf(m *viewcatalog.State) (options []string) {
	if len(m.Key) > 0 {
		options = append(options, "key = "+sqltext.Literal(nameList(m.Key)))
	}

	interval := fmt.Sprintf("%dms", m.RefreshMs)
	if m.RefreshMs%1000 == 0 {
		interval = fmt.Sprintf("%ds", m.RefreshMs/1000)
	}
	options = append(options, "refresh = "+sqltext.Literal(interval))

	if len(m.Gauges) > 0 {
		options = append(options, "gauges = "+sqltext.Literal(nameList(m.Gauges)))
	}
	return options
}

// nameList keeps the case of the names.
func nameList(names []string) string {
	written := make([]string, len(names))
	for i, name := range names {
		written[i] = sqltext.Name(name)
		if name != strings.ToLower(name) {
			written[i] = sqltext.Identifier(name)
		}
	}
	return strings.Join(written, ", ")
}

// troubledViews returns the names of the caller's materialized views that fail or are overdue.
func troubledViews(ctx context.Context, q *request) (names []string, _ error) {
	list, err := q.Views.List(ctx)
	for _, d := range list {
		if m := d.Materialized; m != nil && (m.IsOverdue || m.Error != "") {
			names = append(names, d.Name)
		}
	}
	return names, err
}

// printableLines is printable for a text with several lines.
func printableLines(text string) string {
	lines := strings.Split(strings.ReplaceAll(text, "\r\n", "\n"), "\n")
	for i, line := range lines {
		lines[i] = printable(line)
	}
	return strings.Join(lines, "\n")
}
