package dialect

import (
	"cmp"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

const (
	unnamed = "?column?"
	// valueKeywords look like columns to DuckDB, which would take one for a reference to an alias of the same name.
	valueKeywords = "current_date current_time current_timestamp localtime localtimestamp " +
		"current_user current_role session_user user current_catalog current_schema"
	// maxNameBytes is PostgreSQL's limit.
	maxNameBytes = 63
)

// NameColumns returns the edits that give the items of each select list the names that they have in PostgreSQL.
func NameColumns(query sqltext.Lexemes) []sqltext.Edit {
	s, ok := readSyntax(query)
	if !ok {
		return nil
	}

	n := namer{editor: editor{syntax: s}, firstColumns: map[int]string{}}
	n.nameWithin(span{0, len(query)}, false)
	return n.edits
}

type namer struct {
	editor
	// firstColumns has the name of each subquery's first column, by the index at which the subquery begins.
	firstColumns map[int]string
}

// nameWithin names the columns in a range. isHidden tells that nothing outside of it reads their names.
func (n *namer) nameWithin(within span, isHidden bool) {
	terms := n.terms(within)
	inFrom := false
	for _, t := range terms {
		if n.isClause(t) {
			inFrom = n.At(t.start).Is("from")
		}
		for i := t.start; i < t.end; i++ {
			if n.partners[i] > 0 {
				n.nameWithin(n.inside(i), n.hidesNames(i, inFrom, isHidden))
				i = n.partners[i]
			}
		}
	}

	alias, listsNames := n.lateralAlias(within, terms)
	sortKeys := n.sortKeys(terms)
	isNeeded := func(name string) bool { return !isHidden && !listsNames || sortKeys[name] }
	for i, t := range terms {
		if !n.At(t.start).Is("select") {
			continue
		}

		var names []string
		for _, item := range n.selectItems(terms[i+1:]) {
			name := n.nameItem(item, isNeeded)
			names = append(names, name)
			n.firstColumns[within.start] = cmp.Or(n.firstColumns[within.start], name)
		}
		if listsNames && i == 0 {
			n.listColumns(alias, names)
		}
	}
}

// selectItems takes the terms after SELECT.
func (n *namer) selectItems(terms []term) (items [][]term) {
	if end := slices.IndexFunc(terms, n.isClause); end >= 0 {
		terms = terms[:end]
	}
	if len(terms) > 0 && n.At(terms[0].start).Is("all distinct") {
		terms = terms[1:]
	}
	if len(terms) > 1 && n.At(terms[0].start).Is("on") {
		terms = terms[2:]
	}

	for len(terms) > 0 {
		comma := n.find(terms, ",")
		if comma < 0 {
			return append(items, terms)
		}
		if comma > 0 {
			items = append(items, terms[:comma])
		}
		terms = terms[comma+1:]
	}
	return items
}

// nameItem returns the name of the item's column.
func (n *namer) nameItem(item []term, isNeeded func(name string) bool) string {
	last := item[len(item)-1]
	lexeme := n.At(last.end - 1)
	if n.endsWithAlias(item) {
		if lexeme.Class == sqltext.Word && lexeme.Name() != lexeme.Text {
			n.replace(span{last.end - 1, last.end}, lexeme.Name())
		}
		return cmp.Or(lexeme.Name(), unnamed)
	}

	name, _ := n.nameOf(item)
	isColumn := len(item) == 1 && last.kind == reference && last.isBare() && !lexeme.Is("null true false")
	isUnfinished := last.kind == separator && !lexeme.Is("isnull notnull")
	if !isColumn && !isUnfinished && !n.isSpecial(item) && isSafeAlias(name) && isNeeded(name) {
		n.insertAfter(last.end-1, " AS "+sqltext.Identifier(name)+" ")
	}
	return name
}

func isSafeAlias(name string) bool {
	return len(name) <= maxNameBytes && !slices.Contains(strings.Fields(valueKeywords), name)
}

func (n *namer) endsWithAlias(item []term) bool {
	if len(item) < 2 {
		return false
	}

	last := item[len(item)-1]
	before := item[len(item)-2]
	isOneName := last.kind == reference && last.end == last.start+1
	return n.At(before.start).Is("as") || isOneName && (before.kind != separator || n.At(before.start).Is("isnull notnull"))
}

// isSpecial reports whether an item stands for many columns, or has syntax that only DuckDB knows.
func (n *namer) isSpecial(item []term) bool {
	first := item[0]
	isStar := n.At(first.start).Is("*") || n.At(first.end-1).Is("*")
	return isStar || n.find(item, ": as") >= 0 || first.kind == call && n.At(first.name).Is("columns")
}

// nameOf returns the name for an expression. A weak name gives way to the type of a cast around it.
func (n *namer) nameOf(expression []term) (name string, isStrong bool) {
	count := len(expression)
	switch {
	case count == 1:
		return n.nameOfTerm(expression[0])
	case count == 3 && n.At(expression[1].start).Is("collate"):
		return n.nameOfTerm(expression[0])
	case count > 4 && count%4 == 1 && n.At(expression[1].start).Is("at") && n.At(expression[count-2].start).Is("zone"):
		return "timezone", true
	}
	return unnamed, false
}

func (n *namer) nameOfTerm(t term) (name string, isStrong bool) {
	name, isStrong = n.nameOfCore(t)

	fieldsEnd := t.end
	if len(t.casts) > 0 {
		fieldsEnd = t.casts[0].start - 1
	}
	if fieldsEnd > t.coreEnd && n.isName(fieldsEnd-1) {
		return n.At(fieldsEnd - 1).Name(), true
	}
	if len(t.casts) > 0 && !isStrong {
		return n.typeName(t.casts[len(t.casts)-1].start), false
	}
	return name, isStrong
}

func (n *namer) nameOfCore(t term) (name string, isStrong bool) {
	first := n.At(t.start)
	switch {
	case t.kind == typedLiteral:
		return n.typeName(t.start), false
	case t.kind == reference && !first.Is("null true false"):
		return n.At(t.name).Name(), true
	case t.kind == call:
		return n.nameOfCall(t)
	case first.Is("case"):
		terms := n.terms(n.inside(t.start))
		if otherwise := n.find(terms, "else"); otherwise >= 0 {
			name, isStrong = n.nameOf(terms[otherwise+1:])
		}
		if !isStrong {
			return "case", false
		}
		return name, true
	case first.Is("(") && n.firstColumns[t.start+1] != "":
		return n.firstColumns[t.start+1], true
	case first.Is("("):
		terms := n.terms(n.inside(t.start))
		if n.find(terms, ",") >= 0 {
			return "row", true
		}
		return n.nameOf(terms)
	}
	return unnamed, false
}

func (n *namer) nameOfCall(t term) (name string, isStrong bool) {
	if operand, target, ok := n.castParts(t); ok {
		name, isStrong = n.nameOf(operand)
		if !isStrong {
			name = n.typeName(target.start)
		}
		return name, isStrong
	}

	if n.At(t.name).Is("trim") {
		sides := map[string]string{"leading": "ltrim", "trailing": "rtrim"}
		return cmp.Or(sides[n.At(t.name+2).Name()], "btrim"), true
	}
	return n.At(t.name).Name(), true
}
