// Package command reads PostgreSQL's statements as far as the server needs: it parses those about the session and about
// views, and tells queries from writes.
package command

import (
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/postgres/copyout"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/query/viewsql"
)

// Kind says what a command does.
type Kind int

// The kinds.
const (
	Empty Kind = iota
	Query
	Begin
	Commit
	Rollback
	Savepoint
	Release
	RollbackTo
	Set
	SetTransaction
	Reset
	Show
	DiscardAll
	Deallocate
	Declare
	Fetch
	Close
	Copy
	ChangeViews
	ShowViews
	// Nothing has nothing to do here, as with DISCARD TEMP.
	Nothing
	// Refused fails when it runs. Earlier statements of the same text still run, as in PostgreSQL.
	Refused
)

// Command is one statement.
type Command struct {
	Kind Kind
	Tag  string // names the command in the message about its completion
	// Name is that of a setting, savepoint, cursor or prepared statement. It is empty for ALL.
	Name string

	Query      string // of Query, Declare and Copy
	Preceding  int    // the characters before Query, or that of View, in the client's text
	Parameters int    // the highest $n
	// IsQueryMadeUp is set if Query is not in the client's text, as for the COPY of a table.
	IsQueryMadeUp bool

	Values  []string // of Set; none means the default
	IsLocal bool     // Set or SetTransaction lasts until the transaction ends
	Modes   Modes    // of Begin and SetTransaction
	Chains  bool     // Commit or Rollback begins the next transaction
	IsHeld  bool     // the cursor of Declare outlasts its transaction
	Rows    int64    // of Fetch; 0 is all
	Copy    *copyout.Options
	View    *viewsql.Statement // of ChangeViews

	Refusal *sqlstate.Error
}

// Modes are those of a transaction. Each is empty if the statement does not give it.
type Modes struct {
	Isolation string // in lower case
	ReadOnly  string // on or off
}

// Bytes returns about how much memory the command's texts take. They share none with the text that was parsed.
func (c *Command) Bytes() int {
	const stringBytes = 32
	bytes := len(c.Tag) + len(c.Name) + len(c.Query)
	for _, value := range c.Values {
		bytes += stringBytes + len(value)
	}
	if c.Copy != nil {
		bytes += c.Copy.Bytes()
	}
	if c.View != nil {
		bytes += viewBytes(c.View)
	}
	return bytes
}

// MaxParameters is the limit of PostgreSQL's protocol.
const MaxParameters = 1<<16 - 1

// Parse returns the statements of a text, without the empty ones.
func Parse(text string) (commands []Command) {
	all := sqltext.Lex(text)
	start := 0
	var counted, characters int // how much of the text has been counted, in bytes and in characters
	for end := 0; end <= len(all); end++ {
		if end < len(all) && !all[end].Is(";") {
			continue
		}

		if end > start {
			characters += utf8.RuneCountInString(text[counted:all[start].Start])
			counted = all[start].Start
			p := parser{text: text, start: counted, preceding: characters, rest: all[start:end]}
			commands = append(commands, p.parse())
		}
		start = end + 1
	}
	return commands
}

// parser reads one statement.
type parser struct {
	text             string
	start, preceding int // the statement's place in text, in bytes and in characters
	rest             sqltext.Lexemes
	failure          *sqlstate.Error // the first
}

func (p *parser) parse() Command {
	c := p.command()
	if len(p.rest) > 0 {
		p.failAtNext()
	}
	if p.failure != nil {
		return Command{Kind: Refused, Refusal: p.failure}
	}
	return c
}

const (
	writeWords       = "insert update delete merge truncate security vacuum analyze analyse reindex cluster import reassign"
	unsupportedWords = "call checkpoint do execute listen load lock move notify prepare"
)

func (p *parser) command() Command {
	first := p.rest[0]
	switch {
	case first.Is(writeWords):
		return p.refuseWrite(first.Text)
	case first.Is(definitionWords):
		return p.definition()
	case first.Is("grant revoke"):
		return p.refuseGrant(first)
	case first.Is("copy"):
		return p.copyCommand()
	case first.Is(unsupportedWords):
		return p.refuse(strings.ToUpper(first.Text))
	case first.Is("begin start commit end rollback abort savepoint release"):
		return p.transactionCommand()
	case first.Is("set reset show discard deallocate unlisten"):
		return p.sessionCommand()
	case first.Is("declare fetch close"):
		return p.cursorCommand()
	}
	return p.query()
}

// query takes the rest of the statement. The engine refuses whatever is no query, and this only gives writes their code.
func (p *parser) query() Command {
	all := p.rest
	if len(all) == 0 {
		p.failAtNext()
		return Command{}
	}

	text := strings.Clone(p.text[all[0].Start:all[len(all)-1].End]) // It must not keep the whole text in memory.
	c := Command{Kind: Query, Tag: "SELECT", Query: text, Preceding: p.place(all[0].Start)}
	if all[0].Is("explain") {
		c.Tag = "EXPLAIN"
	}
	if nestingOf(all) > maxNesting {
		p.fail(errTooDeep(), all[0].Start)
	}

	for i, l := range all {
		if write := writeAt(all, i); write != "" {
			return p.refuseWrite(write)
		}
		if l.Class != sqltext.Parameter {
			continue
		}

		number, err := strconv.Atoi(l.Text[1:])
		if err != nil || number < 1 || number > MaxParameters {
			p.fail(sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter %.100s", l.Text), l.Start)
		}
		c.Parameters = max(c.Parameters, number)
	}
	p.rest = nil
	return c
}

// maxNesting bounds the recursion of a query's translation. DuckDB's own limit is 1,000 levels of any expression.
const maxNesting = 500

func errTooDeep() *sqlstate.Error {
	return sqlstate.New(sqlstate.StatementTooComplex, "the query has more than %d levels of brackets and CASE", maxNesting)
}

func nestingOf(query sqltext.Lexemes) (deepest int) {
	depth := 0
	for _, l := range query {
		switch {
		case l.Is("( [ { case"):
			depth++
		case l.Is(") ] } end"):
			depth = max(depth-1, 0)
		}
		deepest = max(deepest, depth)
	}
	return deepest
}

// writeAt names the write that begins at a lexeme of a query, or returns "". Columns may be called update or delete.
func writeAt(all sqltext.Lexemes, i int) string {
	l := all[i]
	before, after := all.At(i-1), all.At(i+1)
	beginsStatement := before.Is("( ) explain analyze verbose")
	switch {
	case l.Is("into") && !before.Is("as ."):
		return "SELECT INTO"
	case l.Is("for") && after.Is("update share no key"):
		return "SELECT FOR UPDATE"
	case !beginsStatement:
		return ""
	case l.Is("insert merge") && after.Is("into"), l.Is("delete") && after.Is("from") && !before.Is(")"):
		return l.Text
	case l.Is("delete") && after.Is("from") && all[0].Is("with"):
		return l.Text
	case l.Is("update") && (all.At(i+2).Is("set") || all.At(i+3).Is("set") || all.At(i+4).Is("set")):
		return l.Text
	}
	return ""
}

// ErrReadOnly returns the error for a write.
func ErrReadOnly(statement string) *sqlstate.Error {
	return sqlstate.New(sqlstate.ReadOnlyTransaction, "cannot execute %s: korvet's tables are read-only", strings.ToUpper(statement)).
		WithHint("This port changes only views. Write records with a Kafka client, or over HTTP.")
}

func (p *parser) refuseWrite(statement string) Command { return p.refusal(ErrReadOnly(statement)) }

func (p *parser) refuse(feature string) Command { return p.refusal(errUnsupported(feature)) }

func (p *parser) refuseWith(feature, hint string) Command {
	return p.refusal(errUnsupported(feature).WithHint(hint))
}

func errUnsupported(feature string) *sqlstate.Error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "korvet does not support %s", feature)
}

func (p *parser) refusal(err *sqlstate.Error) Command {
	p.rest = nil
	return Command{Kind: Refused, Refusal: err}
}

// place returns the characters before a byte of the statement.
func (p *parser) place(offset int) int {
	return p.preceding + utf8.RuneCountInString(p.text[p.start:offset])
}

func (p *parser) fail(err *sqlstate.Error, offset int) {
	if p.failure == nil {
		p.failure = err
		p.failure.Position = p.place(offset) + 1
	}
}

func (p *parser) failAtNext() {
	switch {
	case p.failure != nil:
	case len(p.rest) == 0:
		p.failure = sqlstate.New(sqlstate.SyntaxError, "syntax error at end of input")
	default:
		p.fail(sqlstate.New(sqlstate.SyntaxError, "syntax error at or near %.100q", p.rest[0].Text), p.rest[0].Start)
	}
	p.rest = nil
}

// skip consumes a lexeme from each list in turn, or else none.
func (p *parser) skip(lists ...string) (found bool) {
	p.rest, found = p.rest.CutPrefix(lists...)
	return found
}

func (p *parser) expect(list string) {
	if !p.skip(list) {
		p.failAtNext()
	}
}

// maxNameBytes is where PostgreSQL cuts a name off. Here a longer one is kept, up to a limit that bounds memory.
const maxNameBytes = 256

func (p *parser) name() string {
	name := p.rest.At(0).Name()
	if name == "" || len(name) > maxNameBytes {
		p.failAtNext()
		return ""
	}
	p.rest = p.rest[1:]
	return strings.Clone(name) // It must not keep the whole text in memory.
}

func (p *parser) nameOrAll() string {
	if p.skip("all") {
		return ""
	}
	return p.name()
}
