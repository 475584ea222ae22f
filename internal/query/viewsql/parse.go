package viewsql

import (
	"strings"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// Parse reads a text that has one statement. It returns nil and no error if that is not about views. Its error is a
// *SyntaxError.
func Parse(text string) (*Statement, error) {
	p := &parser{text: text, rest: sqltext.Lex(text)}
	for len(p.rest) > 0 && p.rest[len(p.rest)-1].Is(";") {
		p.rest = p.rest[:len(p.rest)-1]
	}

	s := p.statement()
	if s == nil {
		return nil, nil
	}
	if len(p.rest) > 0 {
		p.failAtNext()
	}
	if p.failure != nil {
		return nil, p.failure
	}
	return s, nil
}

func (p *parser) statement() *Statement {
	switch {
	case p.skip("create"):
		return p.create()
	case p.skip("drop"):
		return p.drop()
	case p.skip("alter"):
		return p.alter()
	case p.skip("comment", "on"):
		return p.comment()
	case p.skip("refresh", "materialized", "view"):
		return p.refresh()
	case p.skip("show", "views"):
		return &Statement{Action: Show, Kind: Either, Tag: "SHOW"}
	}
	return nil
}

// kind consumes VIEW or MATERIALIZED VIEW, and returns those words.
func (p *parser) kind() (_ Kind, words string, found bool) {
	switch {
	case p.skip("view"):
		return Plain, "VIEW", true
	case p.skip("materialized", "view"):
		return Materialized, "MATERIALIZED VIEW", true
	}
	return Either, "", false
}

func (p *parser) create() *Statement {
	if isUnique := p.skip("unique", "index"); isUnique || p.skip("index") {
		return p.createIndex(isUnique)
	}

	s := &Statement{Action: Create, OrReplace: p.skip("or", "replace")}
	kind, words, found := p.kind()
	if !found {
		return nil
	}
	s.Kind = kind
	s.Tag = "CREATE " + words

	s.IfNotExists = p.skip("if", "not", "exists")
	s.Names = []Name{p.qualifiedName()}
	if p.rest.At(0).Is("(") {
		s.ColumnNames = p.columns()
	}
	if p.skip("with") {
		s.Options = p.options()
	}
	p.expect("as")
	s.Query, s.QueryStart = p.query()
	return s
}

// query takes the rest of the statement, with the comments inside it.
func (p *parser) query() (text string, start int) {
	all := p.rest
	endsWith := func(words ...string) bool {
		tail := parser{rest: all[max(len(all)-len(words), 0):]}
		return tail.skip(words...)
	}
	switch {
	case endsWith("with", "no", "data"):
		p.fail("a materialized view always has its rows: leave out WITH NO DATA", all[len(all)-3].Start)
	case endsWith("with", "data"):
		all = all[:len(all)-2]
	}

	for _, l := range all {
		if l.Is(";") {
			p.fail("the text has several statements: run one at a time", l.Start)
		}
	}
	p.rest = nil
	if len(all) == 0 {
		p.failAtNext()
		return "", 0
	}
	return strings.Clone(p.text[all[0].Start:all[len(all)-1].End]), all[0].Start
}

func (p *parser) options() (options []Option) {
	p.list(func() {
		option := Option{Name: p.name()}
		p.expect("=")
		option.Value = p.value()
		options = append(options, option)
	})
	return options
}

func (p *parser) createIndex(isUnique bool) *Statement {
	s := &Statement{Action: CreateIndex, Kind: Materialized, Tag: "CREATE INDEX"}
	s.Index.IsUnique = isUnique
	p.skip("concurrently")
	s.IfNotExists = p.skip("if", "not", "exists")
	if !p.rest.At(0).Is("on") {
		s.Index.Name = p.name()
	}

	p.expect("on")
	s.Names = []Name{p.qualifiedName()}
	s.Index.Method = "btree"
	if p.skip("using") {
		s.Index.Method = p.name()
	}
	s.Index.Columns = p.columns()
	return s
}

func (p *parser) drop() *Statement {
	kind, words, found := p.kind()
	s := &Statement{Action: Drop, Kind: kind, Tag: "DROP " + words}
	switch {
	case found:
	case p.skip("index"):
		s = &Statement{Action: DropIndex, Kind: Materialized, Tag: "DROP INDEX"}
		p.skip("concurrently")
	default:
		return nil
	}

	s.IfExists = p.skip("if", "exists")
	for more := true; more; more = p.skip(",") {
		s.Names = append(s.Names, p.qualifiedName())
	}
	s.Cascade = p.skip("cascade")
	if !s.Cascade {
		p.skip("restrict")
	}
	return s
}

func (p *parser) alter() *Statement {
	kind, words, found := p.kind()
	if !found && !p.skip("table") {
		return nil
	}

	s := &Statement{Action: SetOptions, Kind: kind, Tag: "ALTER " + words}
	s.IfExists = p.skip("if", "exists")
	s.Names = []Name{p.qualifiedName()}
	switch {
	case p.skip("rename", "to"):
		s.Action = Rename
		s.NewName = p.name()
	case !found:
		return nil
	case p.skip("set"):
		s.Options = p.options()
	case p.skip("reset"):
		for _, name := range p.columns() {
			s.Options = append(s.Options, Option{Name: name, IsReset: true})
		}
	default:
		p.failAtNext()
	}

	if !found {
		s.Tag = "ALTER TABLE"
	}
	return s
}

func (p *parser) refresh() *Statement {
	p.skip("concurrently")
	s := &Statement{Action: Refresh, Kind: Materialized, Tag: "REFRESH MATERIALIZED VIEW", Names: []Name{p.qualifiedName()}}
	p.skip("with", "data")
	return s
}

func (p *parser) comment() *Statement {
	kind, _, found := p.kind()
	s := &Statement{Action: CommentOnView, Kind: kind, Tag: "COMMENT"}
	switch {
	case found:
		s.Names = []Name{p.qualifiedName()}
	case p.skip("column"):
		s.Action = CommentOnColumn
		s.Names, s.Column = p.columnOfView()
	default:
		return nil
	}

	p.expect("is")
	if !p.skip("null") {
		s.Comment = p.value()
	}
	return s
}

func (p *parser) columnOfView() (_ []Name, column string) {
	parts := p.parts()
	if len(parts) < 2 {
		p.failAtNext()
		return nil, ""
	}
	return []Name{p.nameOf(parts[:len(parts)-1])}, parts[len(parts)-1]
}
