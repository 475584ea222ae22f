package sqltext

import (
	"slices"
	"strings"
)

func (s Script) contains(match func(tokens statement, i int) bool) bool {
	for _, tokens := range s.statements {
		for i := range tokens {
			if match(tokens, i) {
				return true
			}
		}
	}
	return false
}

// RunsOthers reports whether the script runs statements from a file or a string, which may use any name.
func (s Script) RunsOthers() bool {
	return s.contains(func(tokens statement, i int) bool {
		t := tokens[i]
		readsFile := t.kind == command && strings.HasPrefix(t.text, ".read")
		return readsFile || (t.is("query query_table") && tokens.at(i+1).is("("))
	})
}

// Mentions reports whether any word or string is the given name.
func (s Script) Mentions(name string) bool {
	return s.contains(func(tokens statement, i int) bool { return strings.EqualFold(tokens[i].text, name) })
}

// Deletes reports whether a statement may remove rows from a table.
func (s Script) Deletes() bool {
	return s.contains(func(tokens statement, i int) bool { return tokens[i].is("delete truncate") })
}

// ReadsHistory reports whether a statement may depend on when a table's snapshots were made: through time travel, a
// function such as iceberg_snapshots, or a transaction of its own.
func (s Script) ReadsHistory() bool {
	return s.contains(func(tokens statement, i int) bool {
		t := tokens[i]
		isCall := tokens.at(i + 1).is("(")
		return (i == 0 && t.is("begin start")) || (isCall && (t.is("at") || strings.HasPrefix(strings.ToLower(t.text), "iceberg_")))
	})
}

// NamesColumn reports whether a name occurs where it can mean a column, and not as a type, alias, function or keyword.
func (s Script) NamesColumn(name string) bool {
	return s.contains(func(tokens statement, i int) bool {
		return strings.EqualFold(tokens[i].text, name) && tokens.namesColumn(i)
	})
}

// Renames reports whether a column's name is followed by an alias, under which a Reading loses sight of it.
func (s Script) Renames(name string) bool {
	return s.contains(func(tokens statement, i int) bool {
		isRenamed := tokens.at(i+1).is("as") || tokens.isBareAlias(i+1)
		return strings.EqualFold(tokens[i].text, name) && tokens.namesColumn(i) && isRenamed
	})
}

// Spells is NamesColumn for a name in exactly that case.
func (s Script) Spells(name string) bool {
	return s.contains(func(tokens statement, i int) bool {
		written := s.source[tokens[i].start:tokens[i].end]
		return (written == name || written == Identifier(name)) && tokens.namesColumn(i)
	})
}

func (s statement) namesColumn(i int) bool {
	t := s[i]
	before, after := s.at(i-1), s.at(i+1)
	switch {
	case before.is(":: as primary"):
		return false
	case t.kind == quotedName || before.is("."):
		return true
	}
	return t.kind == word && !t.is(reservedWords) && after.kind != constant && !after.is("( by with without")
}

// ReadsAllColumns reports whether a statement reads columns without naming them, as * and a FROM without SELECT do.
func (s Script) ReadsAllColumns() bool {
	unnamed := s.contains(func(tokens statement, i int) bool {
		before, t := tokens.at(i-1), tokens[i]
		switch {
		case t.is("*"):
			return before.is("select distinct all , .") || tokens.at(i+1).is("from exclude ,")
		case t.is("table"):
			return i == 0 || before.is("(")
		case t.is("copy"):
			return i == 0 && !tokens.at(1).is("(")
		}
		return t.is("columns summarize pivot unpivot natural")
	})
	return unnamed || slices.ContainsFunc(s.statements, statement.hasBareFrom)
}

// hasBareFrom reports whether a statement, or a part of it in brackets, has more FROM clauses than SELECT clauses.
func (s statement) hasBareFrom() bool {
	depth := 0
	surplus := map[int]int{} // by depth
	for i, t := range s {
		inExpression := s.at(i-1).is("distinct") || s.at(i-3).is("extract substring trim")
		switch {
		case t.is("("):
			depth++
			surplus[depth] = 0
		case t.is(")") && surplus[depth] > 0:
			return true
		case t.is(")"):
			depth--
		case t.is("select"):
			surplus[depth]--
		case t.is("from") && !inExpression:
			surplus[depth]++
		}
	}
	return surplus[0] > 0
}
